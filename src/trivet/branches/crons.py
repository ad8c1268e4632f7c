# SPDX-License-Identifier: GPL-3.0-or-later
"""Query and pause a branch environment's cron jobs through the agent in its application container."""

from __future__ import annotations

import json
from dataclasses import dataclass

from trivet.branches.containers import APPLICATION, Containers
from trivet.errors import GridError

PAUSE_SECONDS = 20.0
"""Long enough to stop the cron scheduler after the last check."""
CRON = ("trivet-agent", "cron")


@dataclass(frozen=True, slots=True)
class Schedule:
    """The pending cron jobs of an application.

    Attributes:
        due: Names of the jobs that are due or running.
        next: When the next job is due, in epoch seconds; 0 for never.
    """

    due: tuple[str, ...] = ()
    next: float = 0.0


def read_schedule(containers: Containers) -> Schedule:
    """Return the cron schedule of a running environment, or an empty one if its agent does not respond."""
    try:
        listing = json.loads(containers.run_command(APPLICATION, [*CRON, "list"]))
    except (GridError, ValueError):
        return Schedule()
    next_times = [item["next"] for item in listing["crons"] if item["next"]]
    # Agents from earlier Trivet versions do not report "due".
    return Schedule(tuple(listing.get("due", ())), min(next_times, default=0))


def pause_if_idle(containers: Containers) -> Schedule | None:
    """Pause cron briefly so that the environment can be stopped. Return None if a job is running or due."""
    if read_schedule(containers).due:
        return None
    containers.run_command(APPLICATION, [*CRON, "pause", "--owner", "sleep", "--expires", str(PAUSE_SECONDS)])
    current = read_schedule(containers)
    if current.due:
        containers.run_command(APPLICATION, [*CRON, "resume"])
        return None
    return current
