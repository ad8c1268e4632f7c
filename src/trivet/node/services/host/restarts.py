# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the times at which systemd automatically restarted this node's services.

A unit's state does not reveal a restart loop: it is mostly "activating", and briefly "active". systemd counts the
automatic restarts, and the journal has the time of each.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterable, Mapping
from time import monotonic

from trivet.node.health.external import Deadline, NoAnswer, run
from trivet.node.health.flaps import MIN_RESTARTS, WINDOW_SECONDS
from trivet.node.specs.web import PHP_FPM_UNIT

RESTART_SCHEDULED = "5eb03494b6584870a536b337290809b3"
"""The id of systemd's restart message (``sd-messages.h``: SD_MESSAGE_UNIT_RESTART_SCHEDULED)."""
TIMEOUT_SECONDS = 2.0
"""The timeout for the whole query. On an overloaded machine every program takes seconds."""
_SPARE_SECONDS = 0.3
"""The time reserved for the caller."""
_PROPERTIES = "Id,NRestarts,InactiveExitTimestampMonotonic"


def collect(units: Iterable[str], loaded: Mapping[str, str], remaining_seconds: float) -> dict[str, tuple[float, ...]]:
    """Return the times (epoch seconds) of recent automatic restarts, for each unit that had any.

    Return nothing if systemd or the journal times out, which must not make the host's state unknown.

    Args:
        loaded: The units that systemd has loaded.
        remaining_seconds: The time until the caller's deadline.
    """
    deadline = Deadline(min(TIMEOUT_SECONDS, remaining_seconds - _SPARE_SECONDS))
    with contextlib.suppress(NoAnswer):
        names = full_names(units, loaded)
        properties = run(["systemctl", "show", f"--property={_PROPERTIES}", "--", *names], deadline).stdout
        if restarted := recently_restarted(properties, monotonic()):
            return parse_restart_times(
                {name: names[name] for name in restarted}, _read_restart_log(restarted, deadline)
            )
    return {}


def full_names(units: Iterable[str], loaded: Mapping[str, str]) -> dict[str, str]:
    """Map full systemd unit names to short ones. ``php-fpm`` matches every loaded version."""
    versions = {name: "php-fpm" for name in loaded if PHP_FPM_UNIT.fullmatch(name)}
    return versions | {f"{unit}.service": unit for unit in units if unit != "php-fpm"}


def recently_restarted(output: str, now: float) -> list[str]:
    """Return the units with repeated automatic restarts, the last of them within the window.

    Args:
        output: The output of ``systemctl show``: blocks of properties, separated by blank lines.
        now: The monotonic clock, which systemd uses too.
    """
    blocks = (dict(line.split("=", 1) for line in block.splitlines() if "=" in line) for block in output.split("\n\n"))
    return [
        block["Id"]
        for block in blocks
        if int(block.get("NRestarts") or 0) >= MIN_RESTARTS
        and now - int(block.get("InactiveExitTimestampMonotonic") or 0) / 1e6 <= WINDOW_SECONDS
    ]


def parse_restart_times(names: Mapping[str, str], lines: str) -> dict[str, tuple[float, ...]]:
    """Parse journal lines (``--output=json``) into restart times by unit."""
    times: dict[str, list[float]] = {}
    for line in lines.splitlines():
        with contextlib.suppress(ValueError, TypeError, KeyError):
            entry = json.loads(line)
            timestamp = int(entry["__REALTIME_TIMESTAMP"]) / 1e6
            times.setdefault(names[entry["UNIT"]], []).append(timestamp)
    return {unit: tuple(sorted(timestamps)) for unit, timestamps in times.items()}


def _read_restart_log(names: Iterable[str], deadline: Deadline) -> str:
    matches = [f"MESSAGE_ID={RESTART_SCHEDULED}", *(f"UNIT={name}" for name in names)]
    since = f"--since=-{WINDOW_SECONDS:.0f}s"
    command = ["journalctl", "--quiet", "--boot", since, "--output=json", "--output-fields=UNIT", *matches]
    return run(command, deadline).stdout
