# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads an inventory by Ansible into a checked :class:`Environment`."""

from __future__ import annotations

import difflib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.ansible.inventory_cache import KeptListing
from trivet.machines.ansible.settings import QUIET, ansible_environment
from trivet.machines.ansible.sources import check, check_readable
from trivet.model.environment import Environment
from trivet.paths import inventories_directory, labs_directory, machine_inventories_directory


def inventory_path(environment: str) -> Path:
    """The inventory of ENV: a path, a lab's name, or the name of a folder in inventories/.

    Raises:
        InputError: when there is no such inventory; lists those that there are. Or a lab and a folder have the name.
    """
    if os.sep in environment or Path(environment).is_file():
        path = Path(environment)
        if path.exists():
            return path.resolve()
        raise InputError(f"there is no inventory at {path}")
    lab = labs_directory() / environment / "inventory"
    local = Path.cwd() / "inventories" / environment
    here = Path.cwd() / environment
    machine = machine_inventories_directory() / environment
    if lab.is_dir() and (here / "group_vars").is_dir():
        raise InputError(
            f"{environment!r} is a folder here and a lab", f"say ./{environment} for the folder, or {lab} for the lab"
        )
    for candidate in (lab, here, local, machine, inventories_directory() / environment):
        # Not every folder beside the operator's inventories is one.
        if candidate.is_dir() and environment != "common" and (candidate != here or (here / "group_vars").is_dir()):
            return candidate
    known = known_environments()
    near = difflib.get_close_matches(environment, known, n=1)
    if near:
        raise InputError(f"unknown environment {environment!r}; did you mean {near[0]}?")
    raise InputError(
        f"unknown environment {environment!r}; there are {', '.join(known)}",
        f"trivet init {environment} writes a new one",
    )


def has_inventory(environment: str) -> bool:
    """Whether there is an inventory for ENV; it may be wrong."""
    try:
        inventory_path(environment)
    except InputError:
        return False
    return True


def known_environments() -> list[str]:
    """Names that :func:`inventory_path` takes."""
    names: set[str] = set()
    for folder in (Path.cwd() / "inventories", machine_inventories_directory(), inventories_directory()):
        if folder.is_dir():
            names |= {entry.name for entry in folder.iterdir() if entry.is_dir() and entry.name != "common"}
    names |= {path.parent.name for path in Path.cwd().glob("*/group_vars")} - {"inventories"}
    if labs_directory().is_dir():
        names |= {entry.parent.name for entry in labs_directory().glob("*/inventory")}
    return sorted(names)


def load_environment(environment: str) -> Environment:
    """Read and check an environment. Nothing is contacted.

    Raises:
        InputError: for an unknown or invalid inventory, naming file and key.
    """
    path = inventory_path(environment)
    listing = inventory_listing(path)
    hosts = listing.get("_meta", {}).get("hostvars", {})
    check(path, {name for variables in hosts.values() for name in variables})
    return Environment.from_inventory(listing, path)


def inventory_listing(path: Path) -> dict[str, Any]:
    """The inventory as :mod:`trivet.machines.ansible.listing` gives it.

    Raises:
        InputError: when it cannot be read, with the file and the line, or with Ansible's own words.
    """
    check_readable(path)
    environment = {**os.environ, **ansible_environment(), **QUIET, "ANSIBLE_INVENTORY_UNPARSED_FAILED": "True"}
    kept = KeptListing(path, environment)
    known = kept.read()
    text = known or _listed(path, environment)
    listing: dict[str, Any] = json.loads(text, object_hook=_plain)
    files = listing["_meta"].pop("files")
    if files is not None and known is None:
        kept.write(text, files)
    return listing


def _listed(path: Path, environment: dict[str, str]) -> str:
    completed = subprocess.run(
        # -P: the modules beside the program are no modules of the standard library.
        [sys.executable, "-P", str(Path(__file__).with_name("listing.py")), "-i", str(path), "--list"],
        env=environment,
        capture_output=True,
        text=True,
        check=False,
        stdin=subprocess.DEVNULL,
        timeout=120,
    )
    if completed.returncode != 0:
        raise InputError(f"{path} cannot be read: {_reason(completed.stderr)}")
    return completed.stdout


def _reason(said: str) -> str:
    """The errors in what Ansible said; all of it where it names none."""
    lines = [line.strip() for line in said.splitlines() if line.strip()]
    if "Traceback (most recent call last):" in lines:
        # Settings are read before anybody catches an error.
        return lines[-1].partition(": ")[2] or lines[-1]
    errors = [line for line in lines if not line.startswith("[WARNING]")]
    return " ".join(errors or lines)[-1200:]


def _plain(value: dict[str, Any]) -> Any:
    # ansible-inventory wraps what it may not treat as a template.
    return value["__ansible_unsafe"] if set(value) == {"__ansible_unsafe"} else value
