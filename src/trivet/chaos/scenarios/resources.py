# SPDX-License-Identifier: GPL-3.0-or-later
"""A full disk, exhausted memory or a wrong clock on one node."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where
from trivet.errors import NotBroken

GROUP = "resources"
DURATION_SECONDS = 30.0
LIMIT_SECONDS = 240.0
FREE_MIB = 50
FILL_MIB = 4 * FREE_MIB
VERIFY_MIB = 8
FILL_FILE = "/var/tmp/trivet-chaos-ballast"
FILL_UNIT = "trivet-chaos-disk"
KEEP_FULL = (
    f"systemd-run --quiet --collect --unit={FILL_UNIT} --property=RuntimeMaxSec={2 * DURATION_SECONDS:g} "
    f"--property=LimitFSIZE=2G sh -c 'while sleep 0.2; do cat /dev/zero >>{FILL_FILE} 2>/dev/null; done'"
)
"""The file system soon releases reserved and overwritten blocks, which would let the services write again."""
MEMORY_UNIT = "trivet-chaos-memory"
MEMORY_UNIT_SECONDS = 60
DISK_FULL_MARKERS = ("Disk quota exceeded", "No space left on device")
KILLED_MARKERS = ("result: oom-kill", "result: signal", "code=killed/status=KILL")
"""systemd-run output that indicates a kill by the kernel, for lack of memory or by the timer."""

CLOCK_SKIP_REASON = (
    "containers share the host's clock: time namespaces cover CLOCK_MONOTONIC and CLOCK_BOOTTIME but not "
    "CLOCK_REALTIME, and a preloaded library would affect single programs instead of the whole node"
)


def scenarios() -> Iterator[Scenario]:
    for name, where in (("disk-full-reader", Where.READER), ("disk-full-writer", Where.WRITER)):
        sentence = f"fill the disk of {where} for {DURATION_SECONDS:g} s"
        yield Scenario(
            name,
            GROUP,
            sentence,
            where,
            _fill_disk,
            _free_disk,
            DURATION_SECONDS,
            LIMIT_SECONDS,
            mend=_restart_failed,
            verify=_verify_disk_is_full,
        )
    yield Scenario(
        "memory-exhausted",
        GROUP,
        f"exhaust the memory of {Where.READER} until the kernel kills a process, or for {MEMORY_UNIT_SECONDS} s",
        Where.READER,
        _exhaust_memory,
        _free_memory,
        DURATION_SECONDS,
        LIMIT_SECONDS,
        mend=_restart_failed,
    )
    yield Scenario(
        "clock-off",
        GROUP,
        "shift a node's clock by 10 minutes",
        Where.QUIET,
        lambda _injector, _targets: None,
        obstacle=lambda _injector: CLOCK_SKIP_REASON,
    )


def _fill_disk(injector: FaultInjector, targets: Targets) -> None:
    injector.limit_disk(targets.victim, FREE_MIB)
    _write_until_full(injector, targets.victim, FILL_MIB)
    injector.on(targets.victim, KEEP_FULL)


def _verify_disk_is_full(injector: FaultInjector, targets: Targets) -> None:
    _write_until_full(injector, targets.victim, VERIFY_MIB)


def _write_until_full(injector: FaultInjector, node: str, mib: int) -> None:
    append = f"dd if=/dev/zero of={FILL_FILE} oflag=append conv=notrunc bs=1M count={mib}"
    output = injector.on(node, f"LC_ALL=C {append} 2>&1; true")
    if not any(marker in output for marker in DISK_FULL_MARKERS):
        raise NotBroken(f"the disk of {node} is not full after writing {mib} MiB: {output}")


def _free_disk(injector: FaultInjector, targets: Targets) -> None:
    try:
        injector.on(targets.victim, f"systemctl stop {FILL_UNIT} 2>/dev/null; true")
    finally:
        injector.limit_disk(targets.victim, None)
    injector.on(targets.victim, f"rm -f {FILL_FILE}")


def _exhaust_memory(injector: FaultInjector, targets: Targets) -> None:
    allocation_mib = 2 * injector.memory_mib(targets.victim)
    # The node may thrash instead of killing the process. systemd then stalls too, so the timeout is a kernel timer.
    program = (
        f"import signal; signal.alarm({MEMORY_UNIT_SECONDS}); "
        f"blocks = [b'x' * 2**24 for _ in range({allocation_mib // 16})]"
    )
    command = f'systemd-run --collect --wait --unit={MEMORY_UNIT} python3 -c "{program}" 2>&1; true'
    output = injector.on(targets.victim, command, seconds=2 * MEMORY_UNIT_SECONDS)
    if not any(marker in output for marker in KILLED_MARKERS):
        raise NotBroken(f"allocating {allocation_mib} MiB did not exhaust the memory of {targets.victim}: {output}")


def _free_memory(injector: FaultInjector, targets: Targets) -> None:
    injector.on(
        targets.victim,
        f"systemctl stop {MEMORY_UNIT} 2>/dev/null; systemctl reset-failed {MEMORY_UNIT} 2>/dev/null; true",
    )


def _restart_failed(injector: FaultInjector, targets: Targets) -> None:
    failed = "failed=$(systemctl list-units --failed --plain --no-legend --type=service | sed 's/ .*//')"
    injector.on(
        targets.victim, f"{failed}; systemctl reset-failed; systemctl restart mariadb $failed", seconds=LIMIT_SECONDS
    )
