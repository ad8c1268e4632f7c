# SPDX-License-Identifier: GPL-3.0-or-later
"""Apt repositories that supply a PHP version or a MariaDB series that Debian lacks."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from trivet.errors import InputError
from trivet.model.signing_key import SigningKey, read_keys
from trivet.node.specs import debian
from trivet.node.specs.database import SERIES
from trivet.node.specs.host import DEBIAN_RELEASE, KEY_EXPIRY_COMMENT, KEY_WARNING_DAYS, SOURCES_DIRECTORY
from trivet.node.specs.service_spec import SpecValue
from trivet.paths import cache_directory, ensure_directory

PHP_SOURCE, DATABASE_SOURCE = "php_source", "database_source"
SETTINGS = (PHP_SOURCE, DATABASE_SOURCE)
PHP_VERSIONS = ("8.1", "8.2", "8.3", "8.4", "8.5")
"""The PHP versions that an application release can run on."""
DOWNLOAD_SECONDS = 30
MAX_KEY_BYTES = 2**20


@dataclass(frozen=True)
class Preset:
    """A well-known repository. ``{series}`` in its address is replaced by the MariaDB series."""

    name: str
    address: str
    key_url: str
    fingerprint: str


PRESETS = {
    PHP_SOURCE: Preset(
        "sury",
        "https://packages.sury.org/php",
        "https://packages.sury.org/php/apt.gpg",
        "15058500A0235D97F5D10063B188E2B695BD4743",
    ),
    DATABASE_SOURCE: Preset(
        "mariadb",
        "https://deb.mariadb.org/{series}/debian",
        "https://mariadb.org/mariadb_release_signing_key.pgp",
        "177F4010FE56CA3336300305F1656F24C74CD1D8",
    ),
}


@dataclass(frozen=True)
class AptPaths:
    sources: str
    key: str
    preferences: str


def apt_paths(setting: str) -> AptPaths:
    """Return the paths for ``php_source`` or ``database_source``."""
    name = "trivet-" + setting.removesuffix("_source")
    return AptPaths(
        f"{SOURCES_DIRECTORY}/{name}.sources", f"/etc/apt/keyrings/{name}.gpg", f"/etc/apt/preferences.d/{name}.pref"
    )


@dataclass(frozen=True)
class PackageSource:
    """An apt repository.

    Attributes:
        address: URL of the repository.
        key: The local file with the repository's public key.
        suite: The Debian release that the packages are built for.
        versions: The PHP versions that the repository supplies.
        fingerprint: The fingerprint of the only key to trust. If empty, all keys in the file are trusted.
        key_url: Where the key is downloaded from when the file is missing or the key expires soon.
        series: The MariaDB series that the repository supplies; empty for a PHP source.
    """

    address: str
    key: Path
    suite: str = debian.DEFAULT.name
    component: str = "main"
    versions: tuple[str, ...] = PHP_VERSIONS
    fingerprint: str = ""
    key_url: str = ""
    series: str = ""

    @property
    def line(self) -> str:
        """The repository's entry in ``sources.list`` format."""
        return f"deb [signed-by={self.key.resolve()}] {self.address} {self.suite} {self.component}"

    @property
    def setting(self) -> str:
        """The name of the inventory variable that defines this repository."""
        return DATABASE_SOURCE if self.series else PHP_SOURCE

    @property
    def host(self) -> str:
        """The repository's host name, which apt preferences use as its origin."""
        return urlsplit(self.address).hostname or ""

    @property
    def required_packages(self) -> dict[str, str]:
        """The packages that the repository must provide, each mapped to its version prefix without the epoch."""
        if self.series:
            return {"mariadb-server": f"{self.series}.", "mariadb-backup": f"{self.series}."}
        debian_version = debian.RELEASES[self.suite].php
        return {f"php{version}-fpm": f"{version}." for version in self.versions if version != debian_version}

    @property
    def preferences(self) -> str:
        """The content of the apt preferences file. The first matching record applies (apt_preferences(5)).

        At priority 100, a package is installed from the source only if Debian has none of that name.
        """
        origin = f'origin "{self.host}"'
        if self.series:
            records = [
                # Pin by version, so that an installed server keeps its series even if the source is unreachable.
                ("mariadb-* libmariadb*", f"version 1:{self.series}.*", 600),
                ("mariadb-server* mariadb-client* mariadb-backup", "version *", -1),
                ("galera-*", origin, 600),
                ("lib*", origin, 100),
            ]
        else:
            # Debian's php-common declares that it breaks other PHP versions.
            records = [("php-common", origin, 600), ("php* lib*", origin, 100)]
        records.append(("*", origin, -1))
        return "\n".join(f"Package: {names}\nPin: {pin}\nPin-Priority: {value}\n" for names, pin, value in records)

    def apt_files(self) -> dict[str, bytes]:
        """Return the content of the key, preferences and sources files by path, in the order to write them."""
        paths, keys = apt_paths(self.setting), self._usable_keys()
        lines = [f"# Written by Trivet from {self.setting}, for {self.series or ', '.join(self.versions)}."]
        if expires := _expiry(keys):
            lines.append(f"{KEY_EXPIRY_COMMENT}{expires:%Y-%m-%d}")
        lines += ["Types: deb", f"URIs: {self.address}", f"Suites: {self.suite}", f"Components: {self.component}"]
        return {
            paths.key: b"".join(key.content for key in keys),
            paths.preferences: self.preferences.encode(),
            paths.sources: "\n".join([*lines, f"Signed-By: {paths.key}", ""]).encode(),
        }

    def public_key(self) -> bytes:
        """Return a binary keyring with only the pinned key. A preset's key is downloaded when needed.

        Raises:
            InputError: The key cannot be read or downloaded, or has the wrong fingerprint.
        """
        return b"".join(key.content for key in self._usable_keys())

    def _usable_keys(self) -> list[SigningKey]:
        if not self.key_url:
            return self._stored_keys()
        try:
            cached = self._stored_keys()
        except InputError:
            return self._download()
        expires = _expiry(cached)
        if expires is None or expires - datetime.now(UTC) > timedelta(days=KEY_WARNING_DAYS):
            return cached
        try:
            return self._download()
        except InputError:
            # The publisher may have extended the key. Until a download succeeds, `trivet status` warns of the expiry.
            return cached

    def _stored_keys(self) -> list[SigningKey]:
        try:
            content = self.key.read_bytes()
        except OSError as error:
            raise InputError(f"{self.setting}: cannot read the key {self.key}: {error.strerror}") from error
        return self._pinned(content, str(self.key))

    def _pinned(self, content: bytes, location: str) -> list[SigningKey]:
        try:
            keys = read_keys(content)
        except ValueError as error:
            raise InputError(f"{self.setting}: {location} is not an OpenPGP public key ({error})") from error
        if pinned := [key for key in keys if self.fingerprint in ("", key.fingerprint)]:
            return pinned
        raise InputError(
            f"{self.setting}: the key in {location} has the fingerprint {', '.join(key.fingerprint for key in keys)}, "
            f"not {self.fingerprint}; nothing was changed",
            "compare both with the fingerprint that the publisher of the repository lists",
        )

    def _download(self) -> list[SigningKey]:
        # Imported here: every command loads this module, and few download anything.
        import http.client
        import urllib.request

        try:
            with urllib.request.urlopen(self.key_url, timeout=DOWNLOAD_SECONDS) as response:
                content = response.read(MAX_KEY_BYTES)
        except (OSError, http.client.HTTPException) as error:
            raise InputError(
                f"{self.setting}: cannot download the key {self.key_url}: {error}",
                f"download it on another machine, and save it as {self.key}",
            ) from error
        keys = self._pinned(content, self.key_url)
        staged = ensure_directory(self.key.parent) / f"{self.key.name}.{os.getpid()}"
        staged.write_bytes(content)
        staged.replace(self.key)
        return keys


def _expiry(keys: list[SigningKey]) -> datetime | None:
    dates = [key.expires for key in keys if key.expires]
    return max(dates) if len(dates) == len(keys) else None


def php_source(variables: Mapping[str, Any], inventory: Path) -> PackageSource | None:
    return _parse_source(PHP_SOURCE, variables, inventory, "")


def database_source(variables: Mapping[str, Any], inventory: Path) -> PackageSource | None:
    """Parse ``database_source``, which requires ``database_series``. Return None if it is not set."""
    if variables.get(DATABASE_SOURCE) and SERIES.name not in variables:
        raise InputError(
            f"{inventory}: {DATABASE_SOURCE} is set, but {SERIES.name} is not",
            f'add the series to install, such as: {SERIES.name}: "{SERIES.default}"',
        )
    return _parse_source(DATABASE_SOURCE, variables, inventory, _read(SERIES, variables, inventory))


def configured_sources(variables: Mapping[str, Any], inventory: Path) -> tuple[PackageSource, ...]:
    """Return an inventory's package sources, after verifying their key files. Download nothing.

    Raises:
        InputError: A setting is malformed, a key has the wrong fingerprint, or nothing supplies the MariaDB series.
    """
    sources = tuple(filter(None, (php_source(variables, inventory), database_source(variables, inventory))))
    for source in sources:
        if not source.key_url:
            try:
                source.public_key()
            except InputError as error:
                raise InputError(f"{inventory}: {error.message}", error.next_command) from error
    if missing := missing_series(variables, _release(variables, inventory)):
        raise InputError(f"{inventory}: {missing.problem}", missing.remedy)
    return sources


def preset_has_series(series: str, release: debian.Release) -> bool:
    """Return whether ``database_source: mariadb`` provides a series for a Debian release.

    MariaDB builds no series that is older than the release's own (``SUPPORTED_PLATFORMS`` in MariaDB/buildbot).
    """
    return [*map(int, series.split("."))] >= [*map(int, release.mariadb.split("."))]


@dataclass(frozen=True)
class MissingSeries:
    """Why nodes cannot install a MariaDB series, and what to add to the inventory."""

    problem: str
    remedy: str


def missing_series(variables: Mapping[str, Any], release: debian.Release) -> MissingSeries | None:
    """Return the problem and its remedy if no repository has the inventory's MariaDB series for a Debian release."""
    series, preset = SERIES.read(variables.get(SERIES.name, release.mariadb)), PRESETS[DATABASE_SOURCE].name
    source, in_preset = variables.get(DATABASE_SOURCE), preset_has_series(series, release)
    if series == release.mariadb or (source and (source != preset or in_preset)):
        return None
    reason = (
        "MariaDB's own repository has no older series for that Debian release"
        if source
        else f"{DATABASE_SOURCE} is not set"
    )
    problem = f"{SERIES.name} is {series}, but Debian {release.version} has MariaDB {release.mariadb} and {reason}"
    if in_preset:
        return MissingSeries(problem, f"add this line to the inventory: {DATABASE_SOURCE}: {preset}")
    remedy = f"set a repository that has it: {DATABASE_SOURCE}: {{address: URL, key_file: FILE, fingerprint: HEX}}"
    if older := debian.release_where(lambda other: preset_has_series(series, other)):
        line = "" if series == older.mariadb else f" and {DATABASE_SOURCE}: {preset}"
        remedy = f"use Debian {older.version} ({DEBIAN_RELEASE.name}: {older.name}{line}), or {remedy}"
    return MissingSeries(problem, remedy)


def php_versions(release: debian.Release, source: PackageSource | None) -> tuple[str, ...]:
    """Return the PHP versions that a machine can install, oldest first."""
    return tuple(sorted({release.php, *(source.versions if source else ())}))


def key_files(variables: Mapping[str, Any], inventory: Path) -> dict[str, Path]:
    """Return the absolute path of ``key_file`` for ``php_source`` and ``database_source``, where it is set."""
    directory = inventory.parent if inventory.is_file() else inventory
    return {
        setting: (directory / Path(str(value["key_file"])).expanduser()).absolute()
        for setting in SETTINGS
        if isinstance(value := variables.get(setting), Mapping) and "key_file" in value
    }


def with_key_files(variables: Mapping[str, Any], files: Mapping[str, Path]) -> dict[str, Any]:
    """Return a copy of the variables with the ``key_file`` of each package source set to its path in ``files``."""
    return {**variables, **{setting: {**variables[setting], "key_file": str(file)} for setting, file in files.items()}}


def _release(variables: Mapping[str, Any], inventory: Path) -> debian.Release:
    return debian.RELEASES[_read(DEBIAN_RELEASE, variables, inventory)]


def _read(setting: SpecValue[str], variables: Mapping[str, Any], inventory: Path) -> str:
    try:
        return setting.read(variables.get(setting.name, setting.default))
    except ValueError as error:
        raise InputError(f"{inventory}: {error}") from error


FIELDS = {
    "address": (r"https?://[A-Za-z0-9][A-Za-z0-9.-]*(:\d+)?(/[\w.~%+/-]*)?", "an http or https URL without a login"),
    "key_file": (r"[^\0\n]+", "the path of the public key, relative to the inventory"),
    "fingerprint": (r" *([0-9A-Fa-f] *){40}", "the 40 hex digits of the key's fingerprint, in quotes"),
    "component": (r"[A-Za-z0-9][\w./+-]*", "one component, such as main"),
}
"""The regular expression and the description for error messages, for each text field of a package source."""


def _parse_source(setting: str, variables: Mapping[str, Any], inventory: Path, series: str) -> PackageSource | None:
    value, preset = variables.get(setting), PRESETS[setting]
    if not value:
        return None
    suite, versions = _release(variables, inventory).name, () if series else PHP_VERSIONS
    if value == preset.name:
        address, key = preset.address.format(series=series), cache_directory() / "keys" / f"{preset.fingerprint}.pgp"
        return PackageSource(address, key, suite, "main", versions, preset.fingerprint, preset.key_url, series)
    where = f"{inventory}: {setting}"
    if not isinstance(value, Mapping):
        raise InputError(f"{where} is {value!r}; it must be {preset.name} or {{address, key_file, fingerprint}}")
    allowed = (*FIELDS, *(() if series else ("versions",)))
    if unknown := [name for name in value if name not in allowed]:
        raise InputError(f"{where} has the unknown key {unknown[0]!r}; its keys are {', '.join(allowed)}")
    fields = {"component": "main", **value}
    for name, (pattern, description) in FIELDS.items():
        if not (isinstance(fields.get(name), str) and re.fullmatch(pattern, fields[name], re.ASCII)):
            # Do not print an invalid address, because it may contain a password.
            shown = "missing" if name not in fields else "invalid" if name == "address" else repr(fields[name])
            raise InputError(f"{where}.{name} is {shown}; it must be {description}")
    source = PackageSource(
        address=str(fields["address"]),
        key=key_files(variables, inventory)[setting],
        suite=suite,
        component=str(fields["component"]),
        versions=versions,
        fingerprint=fields["fingerprint"].replace(" ", "").upper(),
        series=series,
    )
    return replace(source, versions=_parse_versions(fields["versions"], where)) if "versions" in fields else source


def _parse_versions(value: Any, where: str) -> tuple[str, ...]:
    if not (isinstance(value, list) and value and all(str(version) in PHP_VERSIONS for version in value)):
        raise InputError(f"{where}.versions is {value!r}; it must be a list of versions from {', '.join(PHP_VERSIONS)}")
    return tuple(sorted(set(map(str, value))))
