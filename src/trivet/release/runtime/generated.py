# SPDX-License-Identifier: GPL-3.0-or-later
"""Give each Magento release its own copy of the mounts that a deploy regenerates.

Every deploy rewrites the settings, static content and templates, while the active release must keep using its own.
With ``SCD_ON_DEMAND``, static content is generated on request and must be visible to all nodes immediately, so it stays
on the shared volume.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from trivet.release.project.application import Application, Mount

SETTINGS, GENERATED = "settings", "generated"
"""Internal sources of per-release mounts: on the shared volume, and on each node's local disk."""
SHARED = ("shared", "service")
CONFIGURATION = "app/etc"
GENERATED_DIRECTORIES = {"pub/static": "pub/static", "var/view_preprocessed": "var"}
"""Maps each generated directory to the shared mount that the application must have for it."""
MAGENTO_PACKAGES = re.compile(
    r"(magento|mage-os)/(product-\w+-edition|magento-cloud-metapackage|magento2-base|magento2.*|mage.*os.*)"
)
MAGENTO_MARKERS = ("bin/magento", "composer.json")
"""Files that identify a Magento project."""
PACKAGE = "pkg:composer/magento/magento2-base@"
ON_DEMAND = "SCD_ON_DEMAND"
ON_DEMAND_SETTING = re.compile(rf"^\s+{ON_DEMAND}\s*:\s*['\"]?(true|yes|on|1)\b", re.IGNORECASE | re.MULTILINE)


def with_release_mounts(
    application: Application, files: Path, custom: Mapping[str, str], sbom: Path | None = None
) -> Application:
    """Return the application with per-release mounts for its settings and generated files.

    Args:
        files: Directory with the project files.
        custom: The environment's variables.
        sbom: The release's SBOM; for releases from older Trivet versions it is the only evidence of Magento.
    """
    if not runs_magento(application, files, sbom):
        return application
    shared = {mount.path: mount for mount in application.mounts if mount.source in SHARED}
    generated = {} if _is_scd_on_demand(application, files, custom) else GENERATED_DIRECTORIES
    candidates = (
        (CONFIGURATION, SETTINGS, CONFIGURATION),
        *((path, GENERATED, parent) for path, parent in generated.items()),
    )
    per_release = {
        path: Mount(path, source, path, shared[parent].line) for path, source, parent in candidates if parent in shared
    }
    return replace(
        application,
        mounts=(*(item for item in application.mounts if item.path not in per_release), *per_release.values()),
    )


def runs_magento(application: Application, files: Path, sbom: Path | None) -> bool:
    if is_magento(files / application.root.strip("/")):
        return True
    return sbom is not None and sbom.is_file() and PACKAGE in sbom.read_text(encoding="utf-8")


def is_magento(folder: Path) -> bool:
    """Return whether a directory has ``bin/magento`` or a composer.json that requires Magento."""
    console, packages = (folder / name for name in MAGENTO_MARKERS)
    if console.is_file():
        return True
    try:
        required = json.loads(packages.read_text(encoding="utf-8-sig"))["require"]
        return any(MAGENTO_PACKAGES.fullmatch(str(name).lower()) for name in required)
    except (OSError, ValueError, KeyError, TypeError):
        return False


def _is_scd_on_demand(application: Application, files: Path, custom: Mapping[str, str]) -> bool:
    """Return whether ``SCD_ON_DEMAND`` is enabled by a variable or in ``.magento.env.yaml``."""
    variables = {**application.environment, **custom}
    if any(str(variables.get(name, "")).lower() in ("1", "true") for name in (ON_DEMAND, f"env:{ON_DEMAND}")):
        return True
    try:
        text = (files / application.root.strip("/") / ".magento.env.yaml").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return False
    return ON_DEMAND_SETTING.search(text) is not None
