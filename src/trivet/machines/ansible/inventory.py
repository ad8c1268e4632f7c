# SPDX-License-Identifier: GPL-3.0-or-later
"""Load an Ansible inventory into a validated :class:`Environment`."""

from __future__ import annotations

import difflib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.ansible.inventory_cache import ListingCache
from trivet.machines.ansible.settings import QUIET, ansible_environment
from trivet.machines.ansible.sources import check_readable, check_sources
from trivet.model.environment import Environment
from trivet.paths import inventories_directory, labs_directory, machine_inventories_directory

LIST_OPTIONS = ("--list", "--output=/dev/stdout")
"""Since ansible-core 2.22, printed output has every vaulted value masked, even within other values. A file does not."""
PLUGIN_FAILURE = re.compile(r"^\[WARNING\]: Failed to parse inventory with '.*?(\w+)' plugin: (.+)$", re.MULTILINE)
UNPARSED_SOURCE = re.compile(r"^\[WARNING\]: Unable to parse (.+) as an inventory source$", re.MULTILINE)
NOTHING_PARSED = "No inventory was parsed"
INI_SECTION = re.compile(rb"^\[(trivet_\w+|all)(:\w+)?\]", re.MULTILINE)


def inventory_path(environment: str) -> Path:
    """Resolve ENV, which is a path, the name of a lab, or the name of an inventory directory."""
    if os.sep in environment or Path(environment).is_file():
        path = Path(environment)
        if path.exists():
            return path.resolve()
        raise InputError(f"no inventory found at {path}")
    lab = labs_directory() / environment / "inventory"
    local = Path.cwd() / environment
    # A subdirectory of the working directory counts as an inventory only if it has group_vars.
    is_local = (local / "group_vars").is_dir()
    if lab.is_dir() and is_local:
        raise InputError(
            f"{environment!r} is both a local directory and a lab",
            f"use ./{environment} for the directory, or {lab} for the lab",
        )
    for candidate in (lab, local, *(directory / environment for directory in _inventory_directories())):
        if candidate.is_dir() and environment != "common" and (candidate != local or is_local):
            return candidate
    known = known_environments()
    close_matches = difflib.get_close_matches(environment, known, n=1)
    if close_matches:
        raise InputError(f"unknown environment {environment!r}; did you mean {close_matches[0]}?")
    raise InputError(
        f"unknown environment {environment!r}; known environments: {', '.join(known)}",
        f"trivet init {environment} creates a new one",
    )


def _inventory_directories() -> tuple[Path, ...]:
    return Path.cwd() / "inventories", machine_inventories_directory(), inventories_directory()


def has_inventory(environment: str) -> bool:
    """Return whether an inventory exists for ENV, without validating it."""
    try:
        inventory_path(environment)
    except InputError:
        return False
    return True


def known_environments() -> list[str]:
    """Return the environment names that :func:`inventory_path` can resolve."""
    names: set[str] = set()
    for directory in _inventory_directories():
        if directory.is_dir():
            names |= {entry.name for entry in directory.iterdir() if entry.is_dir() and entry.name != "common"}
    names |= {path.parent.name for path in Path.cwd().glob("*/group_vars")} - {"inventories"}
    if labs_directory().is_dir():
        names |= {entry.parent.name for entry in labs_directory().glob("*/inventory")}
    return sorted(names)


def load_environment(environment: str) -> Environment:
    """Load and validate an environment's inventory, without contacting any host.

    Raises:
        InputError: The inventory is unknown or invalid.
    """
    path = inventory_path(environment)
    listing = inventory_listing(path)
    hosts = listing.get("_meta", {}).get("hostvars", {})
    check_sources(path, {name for variables in hosts.values() for name in variables})
    return Environment.from_inventory(listing, path)


def inventory_listing(path: Path) -> dict[str, Any]:
    """Return the inventory as printed by :mod:`trivet.machines.ansible.listing`, from the cache if possible."""
    check_readable(path)
    environment = {**os.environ, **ansible_environment(), **QUIET, "ANSIBLE_INVENTORY_UNPARSED_FAILED": "True"}
    cache = ListingCache(path, environment)
    cached = cache.read()
    text = cached or _run_listing(path, environment)
    listing: dict[str, Any] = json.loads(text, object_hook=_unwrap_unsafe)
    files = listing["_meta"].pop("files")
    if files is not None and cached is None:
        cache.write(text, files)
    return listing


def _run_listing(path: Path, environment: dict[str, str]) -> str:
    completed = subprocess.run(
        # -P: the script's sibling modules must not shadow the standard library.
        [sys.executable, "-P", str(Path(__file__).with_name("listing.py")), "-i", str(path), *LIST_OPTIONS],
        env=environment,
        capture_output=True,
        text=True,
        check=False,
        stdin=subprocess.DEVNULL,
        timeout=120,
    )
    for source, reason in _unparsed_sources(completed.stderr):
        # If another file is valid, Ansible only warns. That is fine for keys and the like, but not for lists of hosts.
        if NOTHING_PARSED in completed.stderr or _has_inventory_section(source):
            raise InputError(f"{source} cannot be read: {reason}")
    if completed.returncode != 0:
        raise InputError(f"{path} cannot be read: {_extract_errors(completed.stderr)}")
    return completed.stdout


def _unparsed_sources(stderr: str) -> Iterator[tuple[Path, str]]:
    """Yield each file that Ansible could not parse, with the reason. Omit the errors of plugins for other formats."""
    start = 0
    for match in UNPARSED_SOURCE.finditer(stderr):
        source, errors = Path(match[1]), dict(PLUGIN_FAILURE.findall(stderr, start, match.start()))
        start = match.end()
        if errors.get("yaml", "").startswith("Plugin configuration"):
            plugin = "auto"
        else:
            plugin = "ini" if "yaml" not in errors or _has_inventory_section(source) else "yaml"
        if plugin in errors:
            yield source, errors[plugin].removeprefix("Failed to parse inventory: ")


def _has_inventory_section(path: Path) -> bool:
    """Return whether a file has an INI section for one of Trivet's groups, or for all hosts."""
    return os.access(path, os.R_OK) and path.is_file() and bool(INI_SECTION.search(path.read_bytes()))


def _extract_errors(stderr: str) -> str:
    """Extract the error lines from Ansible's stderr, falling back to all of it."""
    lines = [line.strip() for line in stderr.splitlines() if line.strip()]
    if "Traceback (most recent call last):" in lines:
        # Ansible parses its settings before it installs an error handler.
        return lines[-1].partition(": ")[2] or lines[-1]
    errors = [line for line in lines if not line.startswith("[WARNING]")]
    return " ".join(errors or lines)[-1200:]


def _unwrap_unsafe(value: dict[str, Any]) -> Any:
    # ansible-inventory wraps values that must not be templated.
    return value["__ansible_unsafe"] if set(value) == {"__ansible_unsafe"} else value
