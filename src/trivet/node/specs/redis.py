# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of Redis: the instances ``cache`` and ``session``, and Sentinel."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.debian import DEFAULT, by_release
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.service_spec import (
    Backend,
    Listen,
    Machines,
    NameBy,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
)

CACHE_PORT = Port(
    name="redis_cache_port",
    default=6380,
    what="Redis instance `cache`",
    setting=True,
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE, Peer.CLIENT),
)
SESSION_PORT = Port(
    name="redis_session_port",
    default=6390,
    what="Redis instance `session`",
    setting=True,
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE, Peer.CLIENT),
)
SENTINEL_PORT = Port(
    name="redis_sentinel_port",
    default=26379,
    what="Sentinel; monitors the primaries under the names `cache` and `session`",
    setting=True,
    listens=(Listen.NODE,),
    peers=(Peer.NODE,),
)
ENGINE = NameBy(
    name="redis_engine",
    default=DEFAULT.redis_engine,
    what="server for the cache and the sessions; also the name of its packages, programs and user",
    setting=True,
    pattern="redis|valkey",
    takes="redis or valkey",
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.redis_engine),
)
INSTANCES = {"cache": CACHE_PORT, "session": SESSION_PORT}

DATA_DIRECTORY = Place(
    name="redis_directory",
    default=Path("/var/lib/redis"),
    what="data, and `<instance>/redis.conf` and `sentinel/sentinel.conf`: created once, then owned by the servers",
)
SETTINGS_DIRECTORY = Place(
    name="redis_settings_directory",
    default=Path("/etc/redis/trivet"),
    what="each instance's settings, managed by Ansible",
)
NOMINATION_DIRECTORY = Place(
    name="redis_nomination_directory",
    default=Path("/var/lib/trivet/nomination"),
    what="one flag per instance for which Sentinel has a preferred new primary, JSON: owner, since, expires",
)
PRIMARY_ROLE = "redis_primary"
"""The agent check request of primaries. No drain flag matches it, because a primary has no substitute."""


def _primary(instance: str, servers: Port, local: int, hold: int) -> Backend:
    return Backend(
        name=f"redis_{instance}_primary",
        servers=servers,
        asks=PRIMARY_ROLE,
        chooses="the server whose `INFO replication` shows `role:master` (and, with three nodes, at least one replica)",
        local=local_port(f"redis_{instance}_primary_port", local, f"HAProxy → Redis {instance} primary"),
        hold=local_port(f"redis_{instance}_primary_hold_port", hold, f"agent: hold port of the {instance} primary"),
    )


def _replica(instance: str, servers: Port, local: int) -> Backend:
    return Backend(
        name=f"redis_{instance}_replica",
        servers=servers,
        asks="redis",
        chooses="servers with `master_link_status:up`, or the primary if there are none",
        local=local_port(f"redis_{instance}_replica_port", local, f"HAProxy → Redis {instance} replica"),
    )


SPEC = ServiceSpec(
    service="redis",
    units=(Unit(name="redis-cache"), Unit(name="redis-session"), Unit(name="redis-sentinel", machines=Machines.QUORUM)),
    ports=(CACHE_PORT, SESSION_PORT, SENTINEL_PORT),
    places=(DATA_DIRECTORY, SETTINGS_DIRECTORY, NOMINATION_DIRECTORY),
    names=(ENGINE,),
    backends=(
        _primary("cache", CACHE_PORT, local=6370, hold=6369),
        _replica("cache", CACHE_PORT, local=6371),
        _primary("session", SESSION_PORT, local=6372, hold=6368),
        _replica("session", SESSION_PORT, local=6373),
    ),
    drainable=True,
)
