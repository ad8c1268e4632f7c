# SPDX-License-Identifier: GPL-3.0-or-later
"""The supported Debian releases and their package versions. This is the only place that lists them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Release:
    """A Debian release. Fields named after a package hold that package's version.

    Attributes:
        name: The codename in apt's sources.
        version: The version in ``/etc/os-release``.
        php: Also part of package, unit and program names.
        mariadb: A backup can only be read by the same version.
        redis_engine: The default Redis implementation.
        valkey: Empty if the release has no Valkey.
        opensearch: The default version. The newest one requires Java 21.
    """

    name: str
    version: str
    php: str
    mariadb: str
    galera: str
    haproxy: str
    keepalived: str
    nginx: str
    glusterfs: str
    restic: str
    java: str
    nodejs: str
    redis_engine: str
    redis: str
    valkey: str
    rabbitmq: str
    opensearch: str


BOOKWORM = Release(
    name="bookworm",
    version="12",
    php="8.2",
    mariadb="10.11",
    galera="26.4",
    haproxy="2.6",
    keepalived="2.2",
    nginx="1.22",
    glusterfs="10.3",
    restic="0.14",
    java="17",
    nodejs="18",
    redis_engine="redis",
    redis="7.0",
    valkey="",
    rabbitmq="3.10",
    opensearch="2.19.4",
)
TRIXIE = Release(
    name="trixie",
    version="13",
    php="8.4",
    mariadb="11.8",
    galera="26.4",
    haproxy="3.0",
    keepalived="2.3",
    nginx="1.26",
    glusterfs="11.1",
    restic="0.18",
    java="21",
    nodejs="20",
    redis_engine="valkey",
    redis="8.0",
    valkey="8.1",
    rabbitmq="4.0",
    opensearch="3.8.0",
)
RELEASES: Mapping[str, Release] = {release.name: release for release in (BOOKWORM, TRIXIE)}
"""By codename, oldest first."""
DEFAULT = TRIXIE
"""The release to use unless the inventory sets another."""


def release_of_version(version: str) -> Release | None:
    return release_where(lambda release: release.version == version)


def by_release(get_value: Callable[[Release], str]) -> dict[str, str]:
    return {name: get_value(release) for name, release in RELEASES.items()}


def release_where(predicate: Callable[[Release], bool]) -> Release | None:
    return next((release for release in RELEASES.values() if predicate(release)), None)
