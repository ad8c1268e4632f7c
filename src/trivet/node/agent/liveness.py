# SPDX-License-Identifier: GPL-3.0-or-later
"""A cheap liveness check that decides whether a full health check is needed.

A full collection starts a dozen programs, and the GlusterFS heal report connects to every brick. This check starts no
program and queries no service. Instead it reads the results of HAProxy's own checks, which run every second. It may
report false positives, as during a switchover. What it misses is found by the next full check.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from pathlib import Path

from trivet.node.agent.symptoms import REPAIRS
from trivet.node.common.repair import LivenessCheck, UpServers
from trivet.node.common.standby import standby_units
from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, unix_request
from trivet.node.health.parallel import run_parallel
from trivet.node.services.proxy.haproxy import Server, parse_stat, stat_command

TIMEOUT_SECONDS = 2.0
SYSTEM_SLICES = (Path("/sys/fs/cgroup/system.slice"), Path("/sys/fs/cgroup/systemd/system.slice"))
"""The cgroup directories of systemd services: for cgroup v2, and for hosts that also have v1 hierarchies."""
PHP_FPM = "php-fpm"


START_MARKER_FILES = tuple(path for repair in REPAIRS.values() for path in repair.written_at_start)


def find_failures(config: NodeConfig) -> tuple[str, ...]:
    """Return the names of everything that fails the check. Takes at most 2 s."""
    deadline = Deadline(TIMEOUT_SECONDS)
    results = run_parallel(build_checks(config, deadline), deadline.left())
    failures = ((name,) if isinstance(result, NoAnswer) else result for name, result in results.items())
    return tuple(sorted(failure for group in failures for failure in group))


def build_checks(config: NodeConfig, deadline: Deadline) -> dict[str, LivenessCheck]:
    """Return the checks by name. Names must be unique in the process."""
    checks: dict[str, LivenessCheck] = {
        "liveness of the units": lambda: units_without_processes(config.units),
        "liveness of the proxies": lambda: failing_backends(config, servers(deadline)),
    }
    for repair in REPAIRS.values():
        checks |= repair.pulse(config, deadline)
    return checks


def units_without_processes(units: tuple[str, ...], slices: tuple[Path, ...] = SYSTEM_SLICES) -> tuple[str, ...]:
    """Return the units whose cgroup has no process. systemd removes the cgroup when a unit stops."""
    return tuple(unit for unit in units if not any(_has_process(directory, unit) for directory in slices))


def start_markers(units: tuple[str, ...], slices: tuple[Path, ...] = SYSTEM_SLICES) -> dict[str, int]:
    """Return markers that change whenever a unit starts, by path.

    A marker is the inode of the unit's cgroup. If the cgroup outlives the unit, it is the mtime of a start file.
    """
    markers: dict[str, int] = {}
    for path in (
        *START_MARKER_FILES,
        *(group for directory in slices for unit in units for group in _cgroups(directory, unit)),
    ):
        with contextlib.suppress(OSError):
            status = path.stat()
            markers[str(path)] = status.st_mtime_ns if path in START_MARKER_FILES else status.st_ino
    return markers


def _cgroups(directory: Path, unit: str) -> Iterable[Path]:
    if unit != PHP_FPM:
        return (directory / f"{unit}.service",)
    groups = (path for pattern in ("php*-fpm.service", "trivet-app@*.service") for path in directory.glob(pattern))
    ignored = standby_units()
    return (path for path in groups if path.name not in ignored)


def _has_process(directory: Path, unit: str) -> bool:
    for group in _cgroups(directory, unit):
        with contextlib.suppress(OSError):
            if (group / "cgroup.procs").read_bytes():
                return True
    return False


def servers(deadline: Deadline) -> list[Server]:
    """Return all servers of this node's HAProxy. Raise ``NoAnswer`` if it does not respond."""
    return parse_stat(unix_request(HAPROXY_SOCKET, f"{stat_command()}\n", deadline))


def failing_backends(config: NodeConfig, proxy_servers: list[Server]) -> tuple[str, ...]:
    """Return the backends in which this node's server is down, or that have two primaries."""
    responding = [item for item in proxy_servers if item.up or item.state == "DRAIN"]
    backends = {item.backend for item in proxy_servers}
    up = UpServers({name: frozenset(item.name for item in responding if item.backend == name) for name in backends})
    return tuple(failure for repair in REPAIRS.values() for failure in repair.unserved(config, up))
