# SPDX-License-Identifier: GPL-3.0-or-later
"""Access to the Trivet Python package that belongs to this collection."""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Mapping
from pathlib import Path
from types import ModuleType
from typing import Any

from ansible.errors import AnsibleError


def package_root() -> Path:
    """Return the directory of the ``trivet`` package: the collection's ``src/trivet``, or else the installed one."""
    bundled = Path(__file__).resolve().parents[2] / "src" / "trivet"
    if (bundled / "node").is_dir():
        return bundled
    spec = importlib.util.find_spec("trivet")
    for location in (spec.submodule_search_locations or ()) if spec else ():
        if (Path(location) / "node").is_dir():
            return Path(location)
    raise AnsibleError(f"cannot find Trivet's source in {bundled} or in an installed trivet package")


def module(name: str) -> ModuleType:
    """Import a module of the ``trivet`` package. One that needs only the standard library works with any Ansible."""
    directory = str(package_root().parent)
    if "trivet" not in sys.modules and directory not in sys.path:
        sys.path.insert(0, directory)
    return importlib.import_module(name)


def user_set_names(variables: Mapping[str, Any]) -> list[str]:
    """Return the names of the variables that the user set, excluding role defaults that use the ``contract`` lookup."""
    lookup = "trivet.commerce.contract"
    return [name for name, value in variables.items() if not (isinstance(value, str) and lookup in value)]


def detected_release(variables: Mapping[str, Any]) -> str | None:
    """Return the Debian release in a host's facts, or None if it is not gathered yet or not supported."""
    version = variables.get("ansible_facts", {}).get("distribution_major_version")
    release = module("trivet.node.specs.debian").release_of_version(str(version))
    return release.name if release else None


def inventory_source(variables: Mapping[str, Any]) -> Path:
    """Return the run's last inventory that is a file or directory, or else the working directory."""
    sources = [Path(str(item)) for item in variables.get("ansible_inventory_sources", [])]
    return next((path for path in reversed(sources) if path.exists()), Path.cwd())


def registry() -> ModuleType:
    """Return the registry of service specs."""
    return module("trivet.node.specs.registry")
