# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate a release's software bill of materials (SBOM), including build tools, as CycloneDX 1.6 JSON."""

from __future__ import annotations

import json
import uuid
import warnings
from collections.abc import Iterator, Mapping
from typing import Any

from cyclonedx.model import Property
from cyclonedx.model.bom import Bom, BomMetaData
from cyclonedx.model.component import Component, ComponentScope, ComponentType
from cyclonedx.output.json import JsonV1Dot6
from packageurl import PackageURL

COMPOSER_INSTALLED, COMPOSER_LOCK, NPM_LOCK = "vendor/composer/installed.json", "composer.lock", "package-lock.json"
PACKAGE_FILES = (COMPOSER_INSTALLED, COMPOSER_LOCK, NPM_LOCK)
"""The files of a release that list its packages."""
PART = "trivet:part"
RELEASE, BUILDER = "release", "builder"
DEBIAN_QUERY = ("dpkg-query", "--show", "--showformat", "${Package} ${Version} ${Architecture}\\n")


def generate(release: str, tree_id: str, files: Mapping[str, bytes], debian_packages: str) -> str:
    """Return the SBOM of a release as JSON.

    Args:
        files: Content of those :data:`PACKAGE_FILES` that the release contains.
        debian_packages: Output of :data:`DEBIAN_QUERY` in the builder.
    """
    application = Component(name=release, version=tree_id, type=ComponentType.APPLICATION, bom_ref=release)
    bom = Bom(serial_number=_serial(release), metadata=BomMetaData(component=application))
    components = {
        component.bom_ref.value: component for component in (*_composer_components(files), *_npm_components(files))
    }
    for component in (*components.values(), *_debian_components(debian_packages)):
        bom.components.add(component)
    bom.register_dependency(application, components.values())
    with warnings.catch_warnings():
        # The library warns about an application without dependencies, which is valid here.
        warnings.filterwarnings("ignore", message="The Component this BOM is describing")
        return JsonV1Dot6(bom).output_as_string(indent=2) + "\n"


def copy_for_release(text: str, release: str, tree_id: str) -> str:
    """Adapt an SBOM for another release with the same packages."""
    previous = json.loads(text)["metadata"]["component"]
    text = text.replace(str(_serial(previous["name"])), str(_serial(release)))
    return text.replace(previous["name"], release).replace(previous["version"], tree_id)


def _serial(release: str) -> uuid.UUID:
    return uuid.uuid5(uuid.NAMESPACE_URL, release)


def _composer_components(files: Mapping[str, bytes]) -> Iterator[Component]:
    """Yield the installed Composer packages, or the locked ones if there is no ``installed.json``."""
    installed = _parse_json(files.get(COMPOSER_INSTALLED, b""))
    if installed is not None:
        packages = installed.get("packages", []) if isinstance(installed, dict) else installed
    else:
        packages = (_parse_json(files.get(COMPOSER_LOCK, b"")) or {}).get("packages", [])
    for package in packages:
        vendor, _, name = str(package.get("name", "")).rpartition("/")
        version = str(package.get("version", ""))
        if name:
            yield _component(PackageURL("composer", vendor or None, name, version or None), RELEASE)


def _npm_components(files: Mapping[str, bytes]) -> Iterator[Component]:
    """Yield the npm packages. Since npm 7, the lock file keys them by a path that ends with the package name."""
    for folder, package in (_parse_json(files.get(NPM_LOCK, b"")) or {}).get("packages", {}).items():
        _, _, full = folder.rpartition("node_modules/")
        scope, _, name = full.rpartition("/")
        if folder and name and not package.get("link") and not package.get("dev"):
            yield _component(PackageURL("npm", scope or None, name, str(package.get("version", "")) or None), RELEASE)


def _debian_components(output: str) -> Iterator[Component]:
    for line in output.splitlines():
        name, version, architecture = line.split()
        yield _component(PackageURL("deb", "debian", name, version, {"arch": architecture}), BUILDER)


def _component(purl: PackageURL, part: str) -> Component:
    return Component(
        name=purl.name,
        group=purl.namespace,
        version=purl.version,
        type=ComponentType.LIBRARY,
        purl=purl,
        bom_ref=purl.to_string(),
        # Build tools are not part of the release.
        scope=ComponentScope.REQUIRED if part == RELEASE else ComponentScope.EXCLUDED,
        properties=[Property(name=PART, value=part)],
    )


def _parse_json(content: bytes) -> Any:
    """Parse JSON; return None if the content is empty or invalid."""
    try:
        return json.loads(content)
    except ValueError:
        return None
