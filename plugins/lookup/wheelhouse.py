# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup that builds a tar file with wheels of Trivet and its dependencies on the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
name: wheelhouse
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Build a tar file with wheels of Trivet and its dependencies
description:
  - Builds a wheel from the collection's checkout, or from the installed version, and downloads the wheels of its
    dependencies, in the versions of C(requirements.lock), with the controller's pip configuration.
  - The machine that installs them needs no access to a package registry.
  - The result is cached by source and Python version.
options:
  _terms:
    description: Python version of the target machine, such as C(3.13).
    required: true
"""

EXAMPLES = r"""
- name: Copy Trivet to the machine
  ansible.builtin.copy:
    src: "{{ lookup('trivet.commerce.wheelhouse', '3.11').file }}"
    dest: /opt/trivet/wheelhouse.tar
"""

RETURN = r"""
_raw:
  description: One dictionary with the tar file's path as C(file) and its name as C(digest).
  type: list
  elements: dict
"""

import hashlib
import importlib.metadata
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

# ansible-core depends on packaging, but ansible-test imports plugins without it.
with suppress(ImportError):
    from packaging.requirements import Requirement
    from packaging.utils import canonicalize_name

SOURCE_PATHS = (
    *("pyproject.toml", "requirements.lock", "galaxy.yml", "src/trivet", "meta", "roles", "playbooks", "plugins"),
    *("inventories", "packaging", "demo"),
)
"""The wheel's sources, and the files that pin its dependencies."""


def source_digest(checkout: Path, python: str) -> str:
    """Return a 12-digit hex digest of the source and the Python version."""
    checksum = hashlib.sha256(python.encode())
    if not (checkout / "pyproject.toml").is_file():
        # RECORD has a checksum of each installed file.
        checksum.update((importlib.metadata.distribution("trivet").read_text("RECORD") or "").encode())
    for part in SOURCE_PATHS:
        root = checkout / part
        for path in sorted(root.rglob("*")) if root.is_dir() else [root]:
            if path.is_file() and path.suffix != ".pyc":
                checksum.update(f"{path.relative_to(checkout)}\0".encode() + path.read_bytes())
    return checksum.hexdigest()[:12]


def pip(*arguments: str) -> None:
    """Run the controller's pip. On failure, raise AnsibleLookupError with its last lines of output."""
    command = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", *arguments]
    process = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
    if process.returncode != 0:
        raise AnsibleLookupError(f"pip {arguments[0]} failed: " + " / ".join(process.stderr.strip().splitlines()[-4:]))


def repacked(directory: Path) -> Path:
    """Build a wheel from the installed Trivet. A registry package with the same name is a different project."""
    installed = importlib.metadata.distribution("trivet")
    wheel = directory / f"trivet-{installed.version}-py3-none-any.whl"
    files = [file for file in installed.files or () if ".." not in file.parts and file.suffix != ".pyc"]
    with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
        for file in files:
            archive.write(file.locate(), str(file))
    return wheel


def built(directory: Path, checkout: Path) -> Path:
    """Build a wheel from a clone, or from an installed collection, which has MANIFEST.json instead of galaxy.yml."""
    with tempfile.TemporaryDirectory() as scratch:
        source = checkout
        if not (checkout / "galaxy.yml").is_file():
            source = Path(shutil.copytree(checkout, Path(scratch) / "source", symlinks=True))
            collection_info = json.loads((source / "MANIFEST.json").read_bytes())["collection_info"]
            (source / "galaxy.yml").write_text(json.dumps(collection_info), encoding="utf-8")
        pip("wheel", "--no-deps", "--wheel-dir", str(directory), str(source))
    return next(directory.glob("trivet-*.whl"))


def applicable(lines: Iterable[str], python: str, extra: str = "") -> list[Requirement]:
    """Parse requirements, and return those that apply to a Python version and an extra."""
    parts = [*python.split("."), "0"]
    environment = {"python_version": ".".join(parts[:2]), "python_full_version": ".".join(parts[:3]), "extra": extra}
    requirements = [Requirement(line) for line in lines if line and not line.startswith("#")]
    return [item for item in requirements if item.marker is None or item.marker.evaluate(environment)]


def declared_dependencies(directory: Path, name: str) -> list[str]:
    """Return the requirements in the metadata of a package's wheel."""
    wheel = next(path for path in directory.glob("*.whl") if canonicalize_name(path.name.split("-")[0]) == name)
    return next(iter(importlib.metadata.distributions(path=[str(wheel)]))).requires or []


def download_dependencies(directory: Path, lock: Path, python: str) -> None:
    """Download the dependencies of the Trivet wheel in a directory, for another Python version.

    pip cannot resolve them: it evaluates environment markers for the controller's Python (pypa/pip#11010).
    """
    locked = applicable(lock.read_text(encoding="utf-8").splitlines(), python)
    pins = {str(canonicalize_name(item.name)): f"{item.name}{item.specifier}" for item in locked}
    options = ["--no-deps", "--only-binary=:all:", "--python-version", python, "--dest", str(directory)]
    seen = pending = {("trivet", "console")}
    while pending:
        needed = {
            (str(canonicalize_name(item.name)), item_extra)
            for name, extra in pending
            for item in applicable(declared_dependencies(directory, name), python, extra)
            for item_extra in item.extras or [""]
        }
        names = {name for name, extra in needed} - {name for name, extra in seen}
        if missing := names - pins.keys():
            raise AnsibleLookupError(f"{lock} has no version of {', '.join(sorted(missing))} for Python {python}")
        if names:
            pip("download", *options, *(pins[name] for name in sorted(names)))
        pending, seen = needed - seen, seen | needed


def fetch_wheels(directory: Path, checkout: Path, python: str) -> None:
    """Put the wheels of Trivet and its dependencies into a directory."""
    if (checkout / "pyproject.toml").is_file():
        built(directory, checkout)
    else:
        repacked(directory)
    download_dependencies(directory, checkout / "requirements.lock", python)


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, str]]:
        self.set_options(var_options=variables, direct=kwargs)
        if len(terms) != 1:
            raise AnsibleLookupError("wheelhouse takes one term, the Python version")
        python = str(terms[0])
        checkout = Path(__file__).resolve().parents[2]
        digest = source_digest(checkout, python)
        file = module("trivet.paths").cache_directory() / "wheelhouse" / f"{digest}.tar"
        if not file.exists():
            file.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=file.parent) as scratch:
                directory, staged = Path(scratch) / "wheels", Path(scratch) / "wheels.tar"
                directory.mkdir()
                fetch_wheels(directory, checkout, python)
                with tarfile.open(staged, "w") as archive:
                    archive.add(directory, "wheels")
                staged.replace(file)
        return [{"file": str(file), "digest": digest}]
