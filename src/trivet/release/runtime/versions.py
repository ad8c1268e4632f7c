# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether an environment has services as new as a project asks for. Pure.

Only the first number of a version counts. Projects name the versions of the platform, such as ``mysql:10.6``, and
Debian has others.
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
"""Of the types of Redis and Valkey that keep their data."""


def check_versions(services: Iterable[Service], terms: SettingValues, where: str) -> None:
    """Raise the first error of :func:`too_new`."""
    for error in too_new(services, terms, where):
        raise error


def too_new(services: Iterable[Service], terms: SettingValues, where: str) -> Iterator[InputError]:
    """An error for each service that is asked for in a newer version than there is.

    Args:
        where: The environment's name, for messages.
    """
    here = RELEASES[terms[DEBIAN_RELEASE]]
    for service in services:
        wanted, (kind, has) = _first(service.version), _served(service, here, terms)
        if not _first(has) or wanted <= _first(has):
            continue
        newer = _newer(service)
        other = f"; that of Debian {newer.version} is {_of_release(service, newer)}" if newer else ""
        yield InputError(
            f"services.yaml: {service.id}: type is {service.label}, and {where} has {kind} {has}{other}",
            _advice(service, has, here, newer),
        )


def _newer(service: Service) -> Release | None:
    """The first release that has a service as new as it is asked for."""
    return release_where(lambda release: _first(_of_release(service, release)) >= _first(service.version))


def _advice(service: Service, has: str, here: Release, newer: Release | None) -> str:
    write = f"write `type: {service.type}:{_first(has)}`"
    if newer is None:
        return write
    if service.type in DATABASES and (newer is here or has != here.mariadb):
        return f"{write}: {database.SERIES.name} in the inventory decides which series runs"
    if newer is here:
        return f"set {search.VERSION.name}: {newer.opensearch} in the inventory, or {write}"
    return f"take nodes of Debian {newer.version} (docs/how-to/upgrade-debian.md), or {write}"


def _served(service: Service, here: Release, terms: SettingValues) -> tuple[str, str]:
    """The program that answers for a service, and its version; that is empty where no version can be compared."""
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
    """What a release has of it by default."""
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
    """The first number of a version; 0 where it has none."""
    number = version.split(".")[0]
    return int(number) if number.isdecimal() else 0
