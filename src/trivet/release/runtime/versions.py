# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that an environment's services are at least as new as a project requires.

Only major versions are compared, because projects name the platform's versions, such as ``mysql:10.6``, and Debian
ships different ones.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from trivet.errors import InputError
from trivet.node.specs import database, redis, search, solr
from trivet.node.specs.debian import RELEASES, Release, release_where
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.service_spec import SettingValues
from trivet.release.project.services import DATABASES, Service

PERSISTENT_SUFFIX = "-persistent"
"""Suffix of the persistent Redis and Valkey service types."""


def check_versions(services: Iterable[Service], settings: SettingValues, environment_name: str) -> None:
    for error in version_errors(services, settings, environment_name):
        raise error


def version_errors(services: Iterable[Service], settings: SettingValues, environment_name: str) -> Iterator[InputError]:
    """Yield an error for each service whose required version is newer than the installed one."""
    current = RELEASES[settings[DEBIAN_RELEASE]]
    for service in services:
        required, (kind, installed) = _major(service.version), _installed_version(service, current, settings)
        if not _major(installed) or required <= _major(installed):
            continue
        newer = _first_release_with(service)
        alternative = f"; Debian {newer.version} has {_default_version(service, newer)}" if newer else ""
        yield InputError(
            f"services.yaml: {service.id}: type is {service.label}, "
            f"but {environment_name} has {kind} {installed}{alternative}",
            _advice(service, installed, current, newer),
        )


def _first_release_with(service: Service) -> Release | None:
    return release_where(lambda release: _major(_default_version(service, release)) >= _major(service.version))


def _advice(service: Service, installed: str, current: Release, newer: Release | None) -> str:
    write = f"write `type: {service.type}:{_major(installed)}`"
    if newer is None:
        return write
    if service.type in DATABASES and (newer is current or installed != current.mariadb):
        return f"{write}: {database.SERIES.name} in the inventory determines which series runs"
    if newer is current:
        return f"set {search.VERSION.name}: {newer.opensearch} in the inventory, or {write}"
    return f"use nodes with Debian {newer.version} (docs/how-to/upgrade-debian.md), or {write}"


def _installed_version(service: Service, current: Release, settings: SettingValues) -> tuple[str, str]:
    """Return the program that provides a service, and its version (empty if it is not comparable)."""
    if service.type == "opensearch":
        return service.type, settings[search.VERSION] if settings[search.ENGINE] == service.type else ""
    if service.type in DATABASES:
        return service.type, settings[database.SERIES]
    if service.type == "solr":
        return service.type, settings[solr.VERSION]
    if service.type.startswith(("redis", "valkey")):
        engine = settings[redis.ENGINE]
        return engine, current.valkey if engine == "valkey" else current.redis
    return service.type, _default_version(service, current)


def _default_version(service: Service, release: Release) -> str:
    kind = service.type.removesuffix(PERSISTENT_SUFFIX)
    return {
        "mysql": release.mariadb,
        "mariadb": release.mariadb,
        "redis": release.redis,
        "valkey": release.valkey,
        "rabbitmq": release.rabbitmq,
        "opensearch": release.opensearch,
    }.get(kind, "")


def _major(version: str) -> int:
    """Return the major version; 0 if it is not a number."""
    number = version.split(".")[0]
    return int(number) if number.isdecimal() else 0
