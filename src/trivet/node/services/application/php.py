# SPDX-License-Identifier: GPL-3.0-or-later
"""Select an instance's PHP settings and extensions, using directories of symlinks that PHP scans at startup."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import preload
from trivet.node.services.application.instance import BIN, SCAN_DIRECTORIES, Instance
from trivet.node.specs import php as table
from trivet.node.specs.application import INSTANCES
from trivet.node.specs.web import PHP_VERSION

ETC = Path("/etc/php")
INVENTORY_FILE = Path("/etc/trivet/php-fpm/inventory.json")
"""Written by the role ``php_fpm``."""
ROLE_SETTINGS = "99-trivet*.ini"
"""The role writes these for the inventory's version only. They apply to every version."""
DEFAULT_PRIORITY = "20"


@dataclass(frozen=True)
class InventoryPhp:
    """The inventory's settings for every PHP version on this node.

    Attributes:
        version: The version of plain ``php`` and of the inventory's pool.
        extensions: Packages that every instance gets, without ``phpX.Y-``.
        profiler: The profiler's packages, named in the same way.
        vendors: The command that adds a vendor's extension to every installed PHP, by extension.
    """

    version: str
    extensions: tuple[str, ...] = ()
    profiler: tuple[str, ...] = ()
    vendors: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def read(cls, config: NodeConfig) -> InventoryPhp:
        """Read the settings. Branch environments created by earlier Trivet versions do not have the file."""
        data = json.loads(INVENTORY_FILE.read_text(encoding="utf-8")) if INVENTORY_FILE.is_file() else {}
        return cls(
            config.terms[PHP_VERSION],
            tuple(data.get("extensions", ())),
            tuple(data.get("profiler", ())),
            data.get("vendors", {}),
        )


def extensions_of(instance: Instance, inventory: InventoryPhp) -> tuple[str, ...]:
    """Return the known extensions that an instance loads: its release's and the inventory's."""
    wanted = (*instance.extensions, *inventory.extensions)
    return table.loaded_extensions(instance.php, wanted, instance.disabled_extensions)


def extension_of(path: Path) -> str:
    """Return the name of the extension that a file such as ``20-gmp.ini`` loads."""
    return re.sub(r"^(\d+|z+)-", "", path.stem)


def packages_in_use() -> tuple[str, ...]:
    """Return the packages that this node's instances need. Symlinks are cheaper to read than instance descriptions."""
    packages: set[str] = set()
    for directory in INSTANCES.default.glob(f"*/{SCAN_DIRECTORIES['cli']}"):
        # An instance can be removed concurrently.
        with suppress(OSError):
            version = (directory.parent / BIN / "php").readlink().name.removeprefix("php")
            packages.update((f"php{version}-cli", *table.packages_of(version, map(extension_of, directory.iterdir()))))
    return tuple(sorted(packages))


def link_settings(instance: Instance, inventory: InventoryPhp) -> None:
    """Update an instance's scan directories. Instances stored by earlier Trivet versions use the node's directories.

    Raises:
        AgentError: A required extension is not installed.
    """
    if not instance.php:
        return
    extensions = dict(_extension_link(instance.php, name) for name in extensions_of(instance, inventory))
    excluded = {*table.PACKAGE_OF, *instance.disabled_extensions}
    for interface, name in SCAN_DIRECTORIES.items():
        # The profiler, vendor extensions, and any others missing from the extension table.
        others = (ETC / instance.php / interface / "conf.d").glob("*.ini")
        settings = (ETC / inventory.version / interface / "conf.d").glob(ROLE_SETTINGS)
        paths = [path for path in others if extension_of(path) not in excluded and not path.match(ROLE_SETTINGS)]
        links = {path.name: path for path in (*paths, *settings)} | extensions
        if interface == "fpm" and preload.SETTINGS in instance.files:
            links[preload.SETTINGS] = instance.directory / preload.SETTINGS
        _replace_links(instance.directory / name, links)


def _extension_link(version: str, extension: str) -> tuple[str, Path]:
    """Return the link name that ``phpenmod`` would use, which determines the load order, and the link target."""
    path = ETC / version / "mods-available" / f"{extension}.ini"
    if not path.is_file():
        package = f"php{version}-{table.PACKAGE_OF[extension]}"
        raise AgentError(f"{path} is missing; run apt-get purge {package}, then trivet-agent release sync")
    priority = re.search(r"^;\s*priority=(\d+)", path.read_text(encoding="utf-8"), re.MULTILINE)
    return f"{priority[1] if priority else DEFAULT_PRIORITY}-{extension}.ini", path


def _replace_links(directory: Path, links: Mapping[str, Path]) -> None:
    """Change only the links that differ: a cron may start PHP at any time."""
    directory.mkdir(exist_ok=True)
    directory.chmod(0o755)
    for name, target in links.items():
        link = directory / name
        if not link.is_symlink() or link.readlink() != target:
            staged = directory / f"{name}.new"
            staged.unlink(missing_ok=True)
            staged.symlink_to(target)
            staged.replace(link)
    for link in directory.iterdir():
        if link.name not in links:
            link.unlink()
