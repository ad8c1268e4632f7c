# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the PHP versions and extensions that instances need, without upgrading an installed PHP."""

from __future__ import annotations

import fcntl
import re
import subprocess
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.application import php
from trivet.node.services.application.instance import PROGRAMS, UNITS, Instance
from trivet.node.services.application.php import InventoryPhp
from trivet.node.specs import php as table

LOCK = Path("/run/trivet-php-packages.lock")
INTERFACES = ("cli", "fpm")
ALTERNATIVES = ("php", "phar", "phar.phar")
QUERY_SECONDS = 60.0
INSTALL_SECONDS = 600.0
"""Timeout for every apt call. On a busy node, even a simulation can take minutes."""
UNATTENDED = ("env", "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=1")
APT = (
    *(*UNATTENDED, "apt-get", "--yes", "--no-install-recommends", "--no-remove"),
    *("-oDPkg::Lock::Timeout=120", "-oDpkg::Options::=--force-confdef", "-oDpkg::Options::=--force-confold"),
    *("-oAcquire::Retries=1", "-oAcquire::http::Timeout=15", "-oAcquire::https::Timeout=15"),
)
UPGRADED_PHP = re.compile(r"^Inst (php\d\S*) \[", re.MULTILINE)
"""In the output of ``apt-get --simulate``, only an upgrade has the installed version in brackets."""


def required(instances: Iterable[Instance], inventory: InventoryPhp) -> list[str]:
    packages: set[str] = set()
    unlisted = [name for name in inventory.extensions if name not in table.PACKAGES and name not in table.PACKAGE_OF]
    for instance in _with_own_php(instances):
        # The role has already installed these for the inventory's version, possibly under other names.
        names = (*INTERFACES, *(unlisted if instance.php != inventory.version else ()))
        packages.update(f"php{instance.php}-{name}" for name in names)
        packages.update(table.packages_of(instance.php, php.extensions_of(instance, inventory)))
    return sorted(packages)


def _other_versions(instances: Iterable[Instance], inventory: InventoryPhp) -> list[str]:
    return sorted({instance.php for instance in _with_own_php(instances)} - {inventory.version})


def _with_own_php(instances: Iterable[Instance]) -> Iterator[Instance]:
    return (app for instance in instances for app in instance.together if app.php)


def installed() -> dict[str, str]:
    """Return the version of each fully installed package."""
    query = ["dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package} ${Version}\n"]
    rows = (line.split() for line in run_command(query, QUERY_SECONDS).stdout.splitlines())
    return {row[1]: row[2] for row in rows if row[0] == "installed"}


def missing(instances: Iterable[Instance], inventory: InventoryPhp) -> list[str]:
    packages = required(instances, inventory)
    return sorted(set(packages) - set(installed())) if packages else []


def install(instances: Sequence[Instance], inventory: InventoryPhp, files: Sequence[str] = ()) -> list[str]:
    """Install the missing packages and return their names. Uses neither apt nor the network if none is missing.

    Args:
        files: Packages that the caller has downloaded, for a machine without access to a repository.

    Raises:
        AgentError: Apt cannot install them, or only by upgrading an installed PHP.
    """
    if not missing(instances, inventory):
        return []
    with _locked():
        packages = missing(instances, inventory)
        if not packages:
            return []
        before = installed()
        _pin_default(inventory.version)
        for version in _other_versions(instances, inventory):
            mask_pool(version)
        run_command([*UNATTENDED, "dpkg", "--configure", "--pending"], INSTALL_SECONDS)
        if files:
            run_command([*APT, "install", "--", *files], INSTALL_SECONDS)
        else:
            _install_from_repositories(packages, before)
        _disable_by_default(installed().keys() - before.keys(), inventory)
        return packages


def _install_from_repositories(packages: Sequence[str], present: dict[str, str]) -> None:
    unreachable = ""
    try:
        run_command([*APT, "--error-on=any", "update"], INSTALL_SECONDS)
    except AgentError as error:
        # The repository that failed may not be the one with these packages.
        unreachable = f"; apt-get update failed too: {_reason(error)}"
    try:
        selection = [_matching_installed(package, present) for package in packages]
        simulation = run_command([*APT, "--simulate", "install", "--", *selection], INSTALL_SECONDS).stdout
        upgraded = UPGRADED_PHP.findall(simulation)
        if not upgraded:
            run_command([*APT, "install", "--", *selection], INSTALL_SECONDS)
    except AgentError as error:
        raise AgentError(
            f"cannot install {', '.join(packages)}: {_reason(error)}{unreachable};"
            " check php_source in the inventory and run trivet converge"
        ) from error
    if upgraded:
        raise AgentError(
            f"installing {', '.join(packages)} would upgrade {', '.join(upgraded)}, which may be in use;"
            " run trivet node patch first"
        )


def _reason(error: AgentError) -> str:
    """Return apt's error message without the leading command line."""
    if isinstance(error.__cause__, subprocess.TimeoutExpired):
        return f"apt did not finish within {error.__cause__.timeout:.0f} s"
    return str(error).partition(": ")[2] or str(error)


def _matching_installed(package: str, present: dict[str, str]) -> str:
    """Select the build for the installed PHP if a repository still has it: a newer one would upgrade that PHP."""
    version = present.get(f"{package.partition('-')[0]}-common")
    return f"{package}={version}" if version is not None and version in _available_versions(package) else package


def _available_versions(package: str) -> list[str]:
    lines = run_command(["apt-cache", "madison", package], INSTALL_SECONDS).stdout.splitlines()
    return [line.split("|")[1].strip() for line in lines if "|" in line]


def add_monitoring(instances: Iterable[Instance], inventory: InventoryPhp, *, profiler: bool) -> list[str]:
    """Add the profiler and vendor extensions to PHP versions other than the inventory's.

    A shop must be able to serve without them, so each failure is returned as a warning.

    Args:
        profiler: Whether to try apt for a missing profiler, which takes seconds.
    """
    warnings = []
    for version in _other_versions(instances, inventory):
        packages = [f"php{version}-{name}" for name in inventory.profiler if profiler]
        try:
            if packages and not set(packages) <= (present := installed()).keys():
                with _locked():
                    _install_from_repositories(packages, present)
        except AgentError as error:
            warnings.append(f"PHP {version} runs without the profiler: {error}")
        for vendor, command in inventory.vendors.items():
            try:
                _enable_vendor(version, vendor, command)
            except AgentError as error:
                warnings.append(f"PHP {version} runs without {vendor}: {error}")
    return warnings


def _enable_vendor(version: str, vendor: str, command: str) -> None:
    if vendor not in _enabled_extensions(version):
        run_command([*UNATTENDED, "sh", "-c", command], INSTALL_SECONDS)
        if vendor not in _enabled_extensions(version):
            raise AgentError(f"`{command}` did not enable the extension; check that the vendor supports this version")


def _enabled_extensions(version: str) -> set[str]:
    return set(map(php.extension_of, (php.ETC / version / "fpm" / "conf.d").glob("*.ini")))


def apply_inventory(inventory: InventoryPhp) -> bool:
    """Apply a changed inventory to what :func:`install` has pinned or disabled. Return whether anything changed."""
    default, wanted = PROGRAMS / "php", PROGRAMS / f"php{inventory.version}"
    repointed = wanted.exists() and default.resolve() != wanted.resolve()
    if repointed:
        _pin_default(inventory.version)
    etc = php.ETC / inventory.version
    enabled = _enabled_extensions(inventory.version)
    base = table.loaded_extensions(inventory.version, ())
    added = set(table.loaded_extensions(inventory.version, inventory.extensions)).difference(base)
    disabled = [name for name in sorted(added - enabled) if (etc / "mods-available" / f"{name}.ini").is_file()]
    if disabled:
        run_command(["phpenmod", "-v", inventory.version, *disabled], QUERY_SECONDS)
    return repointed or bool(disabled)


def _pin_default(version: str) -> None:
    """Pin the ``php`` command to a version. Debian would otherwise switch it to the newest one."""
    for name in ALTERNATIVES:
        if (program := PROGRAMS / f"{name}{version}").exists():
            run_command(["update-alternatives", "--quiet", "--set", name, str(program)], QUERY_SECONDS)


def mask_pool(version: str) -> None:
    """Prevent a version's packaged PHP-FPM pool from starting. Instances have their own units."""
    unit = f"php{version}-fpm.service"
    if not (UNITS / unit).is_symlink():
        run_command(["systemctl", "mask", "--quiet", unit], QUERY_SECONDS)
    (UNITS / "multi-user.target.wants" / unit).unlink(missing_ok=True)


def _disable_by_default(packages: Collection[str], inventory: InventoryPhp) -> None:
    """Keep a release's extensions out of plain ``php``, the inventory's pool, and instances of earlier versions."""
    prefix = f"php{inventory.version}-"
    short_names = [package.removeprefix(prefix) for package in packages if package.startswith(prefix)]
    added = {name for package in short_names for name in table.PACKAGES.get(package, ())}
    if extra := sorted(added - set(table.loaded_extensions(inventory.version, inventory.extensions))):
        run_command(["phpdismod", "-v", inventory.version, *extra], QUERY_SECONDS)


@contextmanager
def _locked() -> Iterator[None]:
    with LOCK.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
