# SPDX-License-Identifier: GPL-3.0-or-later
"""Locations of the ``trivet.commerce`` collection (in a checkout or a wheel), of caches, and of stored state."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from trivet.errors import TrivetError

RELEASES_DIRECTORY = Path("/var/lib/trivet/releases")
"""The release directory on a grid machine, and the default elsewhere."""


def collection_root() -> Path:
    """Return the collection's directory: inside the installed wheel, or else the root of the checkout."""
    here = Path(__file__).resolve().parent
    for candidate in (here / "collection" / "ansible_collections" / "trivet" / "commerce", here.parents[1]):
        # Do not test for galaxy.yml, which ansible-galaxy omits.
        if (candidate / "meta" / "runtime.yml").is_file():
            return candidate
    raise TrivetError(f"the collection trivet.commerce was found neither in {here} nor above it; reinstall trivet")


def inventories_directory() -> Path:
    """Return the directory of the example inventories shipped with Trivet."""
    return collection_root() / "inventories"


def shop_directory() -> Path:
    return collection_root() / "demo" / "store"


def machine_inventories_directory() -> Path:
    """Return the system-wide inventory directory, which a grid machine uses."""
    return Path("/etc/trivet/inventories")


def cache_directory() -> Path:
    return _xdg_directory("XDG_CACHE_HOME", ".cache")


def state_directory() -> Path:
    return _xdg_directory("XDG_STATE_HOME", ".local/state")


def configuration_directory() -> Path:
    return _xdg_directory("XDG_CONFIG_HOME", ".config")


def _xdg_directory(variable: str, below_home: str) -> Path:
    """Return Trivet's subdirectory of an XDG base directory. As the specification requires, ignore relative paths."""
    given = Path(os.environ.get(variable, ""))
    if given.is_absolute():
        return given / "trivet"
    try:
        return Path.home() / below_home / "trivet"
    except RuntimeError as error:
        raise TrivetError("this user has no home directory", "export HOME=/a/writable/directory") from error


def ensure_directory(directory: Path, mode: int = 0o777) -> Path:
    """Create a directory and its parents if they are missing, and return it. Raise a TrivetError on failure."""
    try:
        directory.mkdir(parents=True, exist_ok=True, mode=mode)
    except OSError as error:
        raise TrivetError(
            f"cannot create {directory}: {error.strerror}", "export HOME=/a/writable/directory"
        ) from error
    return directory


def labs_directory() -> Path:
    return Path(os.environ.get("TRIVET_LABS") or "/var/lib/trivet/labs").absolute()


def releases_directory() -> Path:
    """Return the directory of locally built releases: ``$TRIVET_RELEASES`` or /var/lib/trivet/releases."""
    return Path(os.environ.get("TRIVET_RELEASES", RELEASES_DIRECTORY))


def environments_directory() -> Path:
    """Return the branch environment registry: ``$TRIVET_ENVIRONMENTS`` or /var/lib/trivet/environments."""
    return Path(os.environ.get("TRIVET_ENVIRONMENTS", "/var/lib/trivet/environments"))


def collections_path() -> str:
    """Return an ANSIBLE_COLLECTIONS_PATH with ``trivet.commerce`` and the collections of the ``ansible`` package."""
    root = collection_root()
    installed = root.parts[-3:-1] == ("ansible_collections", "trivet")
    trivet_path = root.parents[2] if installed else _link_checkout(root)
    site = Path(sys.prefix) / "lib" / f"python{sys.version_info.major}.{sys.version_info.minor}" / "site-packages"
    return f"{trivet_path}:{site}"


def has_collection(name: str) -> bool:
    """Return whether an Ansible collection, such as ``amazon.aws``, is on Trivet's collections path."""
    roots = [Path(root) / "ansible_collections" for root in collections_path().split(":")]
    return any(root.joinpath(*name.split(".")).is_dir() for root in roots)


def _link_checkout(root: Path) -> Path:
    # Ansible finds a collection by its directory name, which a checkout does not have.
    base = root / ".cache" / "collections"
    link = base / "ansible_collections" / "trivet" / "commerce"
    ensure_directory(link.parent)
    if not (link.is_symlink() and link.resolve() == root):
        staged = link.with_name(f"commerce.{os.getpid()}")
        staged.symlink_to(root)
        staged.replace(link)
    return base
