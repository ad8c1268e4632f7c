# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the facts of the machine, including Trivet's flags."""

from __future__ import annotations

import contextlib
import csv
import fcntl
import json
import os
import socket
import struct
import time
from collections.abc import Iterable, Mapping
from dataclasses import asdict, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from trivet.node.health.collector import Collect
from trivet.node.health.config import (
    ANNOUNCED_DIRECTORY,
    ANNOUNCED_FLAG,
    DISABLED_UNITS_DIRECTORY,
    DRAIN_DIRECTORY,
    LEASE_FILE,
    PAUSE_DIRECTORY,
    PAUSE_FLAG,
    PENDING_DIRECTORIES,
    NodeConfig,
)
from trivet.node.health.external import Deadline, run, unit_state
from trivet.node.health.facts import Disk, Drain, Flag, HostFacts, LeaseMode, Pending, Vote
from trivet.node.health.flags import parse_flag
from trivet.node.services.host import mail_queue, restarts
from trivet.node.services.web.collect import php_fpm_state
from trivet.node.specs.host import KEY_EXPIRY_COMMENT, SOURCES_DIRECTORY

PACKAGE_LOCKS = (
    Path("/var/lib/dpkg/lock-frontend"),
    Path("/var/lib/dpkg/lock"),
    Path("/var/lib/apt/lists/lock"),
)
_FLOCK = "hhqqi4x"
"""``struct flock`` of 64-bit Linux: type, whence, start, length, pid."""
_CHRONY_SOURCE, _CHRONY_OFFSET, _CHRONY_LEAP = 1, 4, 13
"""Columns of ``chronyc -c tracking``."""


def collect(config: NodeConfig, deadline: Deadline) -> HostFacts:
    clock_source, clock_offset = clock_discipline(deadline)
    costly = HostFacts(
        clock_source=clock_source,
        clock_offset_seconds=clock_offset,
        mail_waiting=(mail_waiting := mail_queue.count_deferred(mail_queue.DEFERRED)),
        mail_waiting_since=mail_queue.oldest_deferred(deadline) if mail_waiting else None,
        mail_bounced=mail_queue.count_bounced(deadline) if mail_queue.DEFERRED.is_dir() else 0,
    )
    facts = refresh(config, deadline, costly)
    # Last, because it uses only the remaining time.
    return replace(facts, falls=restarts.collect(config.units, deadline.units(), deadline.left()))


def refresh(config: NodeConfig, deadline: Deadline, facts: HostFacts) -> HostFacts:
    """Update the facts that need only files and the states of the units."""
    memory = memory_mib(Path("/proc/meminfo").read_text(encoding="ascii"))
    now = time.time()
    return replace(
        facts,
        hostname=socket.gethostname(),
        load=os.getloadavg(),
        # The CPUs available to the node, which in a container may be fewer than the host's.
        vcpus=len(os.sched_getaffinity(0)),
        memory_mib=memory["MemTotal"],
        memory_available_mib=memory["MemAvailable"],
        disks=disks(config.written_directories),
        package_lock=any(is_locked(path) for path in PACKAGE_LOCKS),
        failed_units=tuple(sorted(unit for unit, state in deadline.units().items() if state == "failed")),
        uptime_seconds=float(Path("/proc/uptime").read_text(encoding="ascii").split()[0]),
        kernel=os.uname().release,
        pending=read_pending_markers(PENDING_DIRECTORIES),
        drains={name: parse_drain(flag) for name, flag in read_flags(DRAIN_DIRECTORY).items()},
        disabled_units={name: parse_flag(flag) for name, flag in read_flags(DISABLED_UNITS_DIRECTORY).items()},
        vote=parse_vote(_read_flag_file(LEASE_FILE), now),
        pause=parse_active_flag(_read_flag_file(PAUSE_DIRECTORY / PAUSE_FLAG), now),
        announced=parse_active_flag(_read_flag_file(ANNOUNCED_DIRECTORY / ANNOUNCED_FLAG), now),
        units=unit_states(config.units, deadline),
        key_expiries=key_expiries(SOURCES_DIRECTORY),
        clock=now,
    )


def key_expiries(directory: Path) -> dict[str, float]:
    """Read the signing keys' expiry dates from the comment that a converge writes into each sources file."""
    expiries = {}
    for file in directory.glob("trivet-*.sources"):
        with contextlib.suppress(OSError, ValueError):
            date = file.read_text(encoding="utf-8").partition(KEY_EXPIRY_COMMENT)[2].partition("\n")[0]
            setting = file.stem.removeprefix("trivet-") + "_source"
            expiries[setting] = datetime.fromisoformat(date).replace(tzinfo=UTC).timestamp()
    return expiries


def unit_states(units: Iterable[str], deadline: Deadline) -> dict[str, str]:
    loaded = deadline.units()
    return {
        unit: php_fpm_state(loaded) if unit == "php-fpm" else unit_state(f"{unit}.service", deadline) for unit in units
    }


def memory_mib(meminfo: str) -> dict[str, int]:
    pairs = (line.split(":", 1) for line in meminfo.splitlines() if line.endswith(" kB"))
    return {name: int(value.split()[0]) // 1024 for name, value in pairs}


def disks(paths: Iterable[Path]) -> dict[str, Disk]:
    """Return the free space of each file system, keyed by the first of ``paths`` that is on it."""
    usage: dict[str, Disk] = {}
    devices: set[int] = set()
    for path in paths:
        # A broken disk must not fail the host facts, which hold the healer's flags. Its service reports the error.
        with contextlib.suppress(OSError):
            device = path.stat().st_dev
            if device not in devices:
                usage[str(path)] = disk(path)
                devices.add(device)
    return usage


def disk(path: Path) -> Disk:
    """Return the free space at ``path``. File systems without an inode count, such as btrfs, report 100 % free."""
    status = os.statvfs(path)
    usable = status.f_blocks - status.f_bfree + status.f_bavail
    return Disk(
        free_percent=round(100 * status.f_bavail / usable, 1) if usable else 0.0,
        free_mib=status.f_bavail * status.f_frsize // 2**20,
        free_inodes_percent=round(100 * status.f_favail / status.f_files, 1) if status.f_files else 100.0,
    )


def is_locked(path: Path) -> bool:
    """Return whether a process has locked the file. Use F_GETLK, because taking the lock could make apt fail."""
    try:
        with path.open("rb") as file:
            request = struct.pack(_FLOCK, fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0)
            result = fcntl.fcntl(file.fileno(), fcntl.F_GETLK, request)
    except OSError:
        return False
    return bool(struct.unpack(_FLOCK, result)[0] != fcntl.F_UNLCK)


def clock_discipline(deadline: Deadline) -> tuple[str | None, float | None]:
    """Return chrony's time source and the clock offset in seconds. Containers do not run chrony."""
    if unit_state("chrony.service", deadline) != "active":
        return None, None
    return parse_tracking(run(["chronyc", "-c", "tracking"], deadline).stdout)


def parse_tracking(text: str) -> tuple[str | None, float | None]:
    """Parse ``chronyc -c tracking``, which prints one CSV line or an error."""
    row = next(csv.reader([text.strip()]), [])
    if len(row) <= _CHRONY_LEAP or row[_CHRONY_LEAP] == "Not synchronised":
        return None, None
    return row[_CHRONY_SOURCE], float(row[_CHRONY_OFFSET])


def read_flags(directory: Path) -> dict[str, Any]:
    """Read the flag files in a directory, by name. A file that is not JSON also counts as a flag."""
    if not directory.is_dir():
        return {}
    # Names with a dot are temporary files.
    paths = (path for path in directory.iterdir() if "." not in path.name)
    return {path.name: content for path in sorted(paths) if (content := _read_flag_file(path)) is not None}


def read_pending_markers(directories: Mapping[str, Path]) -> tuple[Pending, ...]:
    return tuple(
        Pending(service=service, kind=kind, reason=_reason(mark), since=parse_flag(mark).since)
        for kind, directory in directories.items()
        for service, mark in read_flags(directory).items()
    )


def _read_flag_file(path: Path) -> Any:
    try:
        text = path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return None  # The file was just removed.
    try:
        return json.loads(text) if text.strip() else {}
    except ValueError:
        return text.strip()


def _reason(content: Any) -> str:
    if isinstance(content, dict):
        return str(content.get("reason", ""))
    return str(content)


def parse_drain(content: Any) -> Drain:
    return Drain(**asdict(parse_flag(content)), reason=_reason(content))


def parse_active_flag(content: Any, now: float) -> Flag | None:
    flag = parse_flag(content)
    return None if flag.expires is None or flag.expires <= now else flag


def parse_vote(content: Any, now: float) -> Vote | None:
    """Parse the lease file's content, and return None if the vote has expired."""
    flag = parse_active_flag(content, now)
    if flag is None:
        return None
    mode = str(content.get("mode", LeaseMode.HANDS_OFF))
    return Vote(**asdict(flag), purpose=str(content.get("purpose", "")), mode=mode)


COLLECT = Collect(facts=HostFacts, full=collect, refresh=refresh)
