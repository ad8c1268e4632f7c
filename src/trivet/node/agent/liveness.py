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
from trivet.node.common.repair import Question, Up
from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, unix_dialogue
from trivet.node.health.parallel import together
from trivet.node.services.proxy.haproxy import Server, parse_stat, stat_command

SECONDS = 2.0
SYSTEM_SLICES = (Path("/sys/fs/cgroup/system.slice"), Path("/sys/fs/cgroup/systemd/system.slice"))
"""The cgroup directories of systemd services: for cgroup v2, and for hosts that also have v1 hierarchies."""
PHP_FPM = "php-fpm"


STARTED = tuple(path for repair in REPAIRS.values() for path in repair.written_at_start)


def silent(config: NodeConfig) -> tuple[str, ...]:
    """Return the names of everything that fails the check. Takes at most 2 s."""
    deadline = Deadline(SECONDS)
    results = together(questions(config, deadline), deadline.left())
    failures = ((name,) if isinstance(result, NoAnswer) else result for name, result in results.items())
    return tuple(sorted(failure for group in failures for failure in group))


def questions(config: NodeConfig, deadline: Deadline) -> dict[str, Question]:
    """Return the checks by name. Names must be unique in the process."""
    checks: dict[str, Question] = {
        "liveness of the units": lambda: without_processes(config.units),
        "liveness of the proxies": lambda: unserved(config, servers(deadline)),
    }
    for repair in REPAIRS.values():
        checks |= repair.pulse(config, deadline)
    return checks


def without_processes(units: tuple[str, ...], slices: tuple[Path, ...] = SYSTEM_SLICES) -> tuple[str, ...]:
    """Return the units whose cgroup has no process. systemd removes the cgroup when a unit stops."""
    return tuple(unit for unit in units if not any(_has_process(directory, unit) for directory in slices))


def runs(units: tuple[str, ...], slices: tuple[Path, ...] = SYSTEM_SLICES) -> dict[str, int]:
    """Return markers that change whenever a unit starts, by path.

    A marker is the inode of the unit's cgroup. If the cgroup outlives the unit, it is the mtime of a start file.
    """
    markers: dict[str, int] = {}
    for path in (*STARTED, *(group for directory in slices for unit in units for group in _groups(directory, unit))):
        with contextlib.suppress(OSError):
            status = path.stat()
            markers[str(path)] = status.st_mtime_ns if path in STARTED else status.st_ino
    return markers


def _groups(folder: Path, unit: str) -> Iterable[Path]:
    if unit != PHP_FPM:
        return (folder / f"{unit}.service",)
    return (path for pattern in ("php*-fpm.service", "trivet-app@*.service") for path in folder.glob(pattern))


def _has_process(folder: Path, unit: str) -> bool:
    for group in _groups(folder, unit):
        try:
            if (group / "cgroup.procs").read_bytes():
                return True
        except OSError:
            continue
    return False


def servers(deadline: Deadline) -> list[Server]:
    """Return all servers of this node's HAProxy. Raise ``NoAnswer`` if it does not respond."""
    return parse_stat(unix_dialogue(HAPROXY_SOCKET, f"{stat_command()}\n", deadline))


def unserved(config: NodeConfig, found: list[Server]) -> tuple[str, ...]:
    """Return the backends in which this node's server is down, or that have two primaries."""
    up = Up(
        {
            backend: frozenset(item.name for item in found if item.backend == backend and _answers(item))
            for backend in {item.backend for item in found}
        }
    )
    return tuple(failure for repair in REPAIRS.values() for failure in repair.unserved(config, up))


def _answers(server: Server) -> bool:
    return server.up or server.state == "DRAIN"
