# SPDX-License-Identifier: GPL-3.0-or-later
"""The Python source of Trivet that belongs to this collection."""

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
    """The folder of the package ``trivet``: ``src/trivet`` of the collection, else that of the installed package.

    Raises:
        AnsibleError: neither the collection nor the interpreter has it.
    """
    beside = Path(__file__).resolve().parents[2] / "src" / "trivet"
    if (beside / "node").is_dir():
        return beside
    spec = importlib.util.find_spec("trivet")
    for location in (spec.submodule_search_locations or ()) if spec else ():
        if (Path(location) / "node").is_dir():
            return Path(location)
    raise AnsibleError(f"the source of Trivet is neither in {beside} nor in an installed package «trivet»")


def module(name: str) -> ModuleType:
    """A module of the package ``trivet``. One of standard library alone any Python that runs Ansible can import."""
    folder = str(package_root().parent)
    if "trivet" not in sys.modules and folder not in sys.path:
        sys.path.insert(0, folder)
    return importlib.import_module(name)


def own(variables: Mapping[str, Any]) -> list[str]:
    """The variables that the user has set. A role's default queries the lookup ``contract``, and does not count."""
    lookup = "trivet.commerce.contract"
    return [name for name, value in variables.items() if not (isinstance(value, str) and lookup in value)]


def seen_release(variables: Mapping[str, Any]) -> str | None:
    """The Debian release in a host's facts; None before they are gathered, or if it is not supported."""
    version = variables.get("ansible_facts", {}).get("distribution_major_version")
    release = module("trivet.node.specs.debian").release_of_version(str(version))
    return release.name if release else None


def inventory_source(variables: Mapping[str, Any]) -> Path:
    """The inventory of a run: the last one that is a file or directory, else the working directory."""
    sources = [Path(str(item)) for item in variables.get("ansible_inventory_sources", [])]
    return next((path for path in reversed(sources) if path.exists()), Path.cwd())


def registry() -> ModuleType:
    """The contracts of all services."""
    return module("trivet.node.specs.registry")
