# SPDX-License-Identifier: GPL-3.0-or-later
"""The releases of Debian that nodes may have, and what Trivet has to know of each. It stands nowhere else."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Release:
    """A release of Debian.

    Attributes:
        name: as apt's sources have it.
        version: as ``/etc/os-release`` has it.
        php: version of its PHP, which is part of package, unit and program names.
        mariadb: version of its MariaDB. Only the same one reads a backup.
        galera: version of its Galera.
        haproxy: version of its HAProxy.
        keepalived: version of its keepalived.
        nginx: version of its nginx.
        glusterfs: version of its GlusterFS.
        restic: version of its restic.
        java: version of its OpenJDK.
        nodejs: version of its Node.js.
        redis_engine: what a cluster of Redis is made of by default.
        redis: version of its Redis.
        valkey: version of its Valkey; empty where it has none.
        rabbitmq: version of its RabbitMQ.
        opensearch: version that nodes get by default. The newest runs on Java 21 alone.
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
"""By name, the oldest first."""
DEFAULT = TRIXIE
"""What nodes have unless the inventory says otherwise."""


def release_of_version(version: str) -> Release | None:
    """The release of a version; None where nodes may not have it."""
    return release_where(lambda release: release.version == version)


def by_release(fact: Callable[[Release], str]) -> dict[str, str]:
    """A fact of every release, by the release's name."""
    return {name: fact(release) for name, release in RELEASES.items()}


def release_where(fact: Callable[[Release], bool]) -> Release | None:
    """The first release that a fact holds for; None where it holds for none."""
    return next((release for release in RELEASES.values() if fact(release)), None)
