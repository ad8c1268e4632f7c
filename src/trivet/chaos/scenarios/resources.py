# SPDX-License-Identifier: GPL-3.0-or-later
"""A full disk, exhausted memory or a wrong clock on one node."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where
from trivet.errors import NotBroken

GROUP = "resources"
LASTS_SECONDS = 30.0
LIMIT_SECONDS = 240.0
ROOM_MIB = 50
MOST_MIB = 4 * ROOM_MIB
BALLAST = "/var/tmp/trivet-chaos-ballast"
EATER = "trivet-chaos-memory"
EATER_SECONDS = 60
FULL = ("Disk quota exceeded", "No space left on device")
KILLED = ("result: oom-kill", "result: signal", "code=killed/status=KILL")
"""systemd-run output that indicates a kill by the kernel, as opposed to a normal exit or a timeout."""

NO_OWN_CLOCK = (
    "containers share the host's clock: time namespaces cover CLOCK_MONOTONIC and CLOCK_BOOTTIME but not "
    "CLOCK_REALTIME, and a preloaded library would affect single programs instead of the whole node"
)


def scenarios() -> Iterator[Scenario]:
    for name, where in (("disk-full-reader", Where.READER), ("disk-full-writer", Where.WRITER)):
        sentence = f"fill the disk of {where} for {LASTS_SECONDS:g} s"
        yield Scenario(name, GROUP, sentence, where, _fill, _room, LASTS_SECONDS, LIMIT_SECONDS, mend=_restart_failed)
    yield Scenario(
        "memory-exhausted",
        GROUP,
        f"exhaust the memory of {Where.READER} until the kernel kills the largest process",
        Where.READER,
        _eat,
        _full_up,
        LASTS_SECONDS,
        LIMIT_SECONDS,
        mend=_restart_failed,
    )
    yield Scenario(
        "clock-off",
        GROUP,
        "shift a node's clock by 10 minutes",
        Where.QUIET,
        _nothing,
        obstacle=lambda _injector: NO_OWN_CLOCK,
    )


def _fill(ground: FaultInjector, aim: Targets) -> None:
    ground.limit_disk(aim.victim, ROOM_MIB)
    output = ground.on(aim.victim, f"LC_ALL=C dd if=/dev/zero of={BALLAST} bs=1M count={MOST_MIB} 2>&1; true")
    if not any(marker in output for marker in FULL):
        raise NotBroken(
            f"the disk of {aim.victim} is not full after writing {MOST_MIB} MiB with {ROOM_MIB} MiB free: {output}"
        )


def _room(ground: FaultInjector, aim: Targets) -> None:
    ground.limit_disk(aim.victim, None)
    ground.on(aim.victim, f"rm -f {BALLAST}")


def _eat(ground: FaultInjector, aim: Targets) -> None:
    allocation_mib = 2 * ground.memory_mib(aim.victim)
    program = f"blocks = [b'x' * 2**24 for _ in range({allocation_mib // 16})]"
    command = (
        f"systemd-run --collect --wait --unit={EATER} --property=RuntimeMaxSec={EATER_SECONDS} "
        f'python3 -c "{program}" 2>&1; true'
    )
    # The kernel may kill other processes first, but eventually kills this one.
    output = ground.on(aim.victim, command, seconds=2 * EATER_SECONDS)
    if not any(marker in output for marker in KILLED):
        raise NotBroken(f"allocating {allocation_mib} MiB did not exhaust the memory of {aim.victim}: {output}")


def _full_up(ground: FaultInjector, aim: Targets) -> None:
    ground.on(aim.victim, f"systemctl stop {EATER} 2>/dev/null; systemctl reset-failed {EATER} 2>/dev/null; true")


def _restart_failed(ground: FaultInjector, aim: Targets) -> None:
    failed = "failed=$(systemctl list-units --failed --plain --no-legend --type=service | sed 's/ .*//')"
    ground.on(aim.victim, f"{failed}; systemctl reset-failed; systemctl restart mariadb $failed", seconds=LIMIT_SECONDS)


def _nothing(_ground: FaultInjector, _aim: Targets) -> None:
    pass
