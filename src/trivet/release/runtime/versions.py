# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that an environment's services are at least as new as a project requires.

Only major versions are compared, because projects name the platform's versions, such as ``mysql:10.6``, and Debian
ships different ones.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from trivet.errors import InputError
from trivet.node.specs import database, redis, search, solr
from trivet.node.specs.contract import SettingValues
from trivet.node.specs.debian import RELEASES, Release, release_where
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.release.project.services import DATABASES, Service

SUFFIX = "-persistent"
"""Suffix of the persistent Redis and Valkey service types."""


def check_versions(services: Iterable[Service], terms: SettingValues, where: str) -> None:
    """Raise the first error from :func:`version_errors`."""
    for error in too_new(services, terms, where):
        raise error


def too_new(services: Iterable[Service], terms: SettingValues, where: str) -> Iterator[InputError]:
    """Yield an error for each service whose required version is newer than the installed one."""
    current = RELEASES[terms[DEBIAN_RELEASE]]
    for service in services:
        required, (kind, installed) = _first(service.version), _served(service, current, terms)
        if not _first(installed) or required <= _first(installed):
            continue
        newer = _newer(service)
        alternative = f"; Debian {newer.version} has {_of_release(service, newer)}" if newer else ""
        yield InputError(
            f"services.yaml: {service.id}: type is {service.label}, but {where} has {kind} {installed}{alternative}",
            _advice(service, installed, current, newer),
        )


def _newer(service: Service) -> Release | None:
    """Return the first Debian release that has the required version of a service."""
    return release_where(lambda release: _first(_of_release(service, release)) >= _first(service.version))


def _advice(service: Service, has: str, here: Release, newer: Release | None) -> str:
    write = f"write `type: {service.type}:{_first(has)}`"
    if newer is None:
        return write
    if service.type in DATABASES and (newer is here or has != here.mariadb):
        return f"{write}: {database.SERIES.name} in the inventory determines which series runs"
    if newer is here:
        return f"set {search.VERSION.name}: {newer.opensearch} in the inventory, or {write}"
    return f"use nodes with Debian {newer.version} (docs/how-to/upgrade-debian.md), or {write}"


def _served(service: Service, here: Release, terms: SettingValues) -> tuple[str, str]:
    """Return the program that provides a service, and its version (empty if it is not comparable)."""
    if service.type == "opensearch":
        return service.type, terms[search.VERSION] if terms[search.ENGINE] == service.type else ""
    if service.type in DATABASES:
        return service.type, terms[database.SERIES]
    if service.type == "solr":
        return service.type, terms[solr.VERSION]
    if service.type.startswith(("redis", "valkey")):
        engine = terms[redis.ENGINE]
        return engine, here.valkey if engine == "valkey" else here.redis
    return service.type, _of_release(service, here)


def _of_release(service: Service, release: Release) -> str:
    """Return the default version of a service in a Debian release."""
    kind = service.type.removesuffix(SUFFIX)
    return {
        "mysql": release.mariadb,
        "mariadb": release.mariadb,
        "redis": release.redis,
        "valkey": release.valkey,
        "rabbitmq": release.rabbitmq,
        "opensearch": release.opensearch,
    }.get(kind, "")


def _first(version: str) -> int:
    """Return the major version; 0 if it is not a number."""
    number = version.split(".")[0]
    return int(number) if number.isdecimal() else 0
