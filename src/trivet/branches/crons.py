# SPDX-License-Identifier: GPL-3.0-or-later
"""The crons of a branch environment, as the agent in its application's container tells of them."""

from __future__ import annotations

import json
from dataclasses import dataclass

from trivet.branches.containers import APPLICATION, Containers
from trivet.errors import GridError

PAUSE_SECONDS = 20.0
"""As long as it takes from the last look to the end of what begins crons."""
CRON = ("trivet-agent", "cron")


@dataclass(frozen=True, slots=True)
class Schedule:
    """What an application has to do by itself.

    Attributes:
        due: names of the crons that are due and have not ended.
        next: when the next one is due, in epoch seconds; 0 for never.
    """

    due: tuple[str, ...] = ()
    next: float = 0.0


def schedule(containers: Containers) -> Schedule:
    """The crons of an environment that is awake. One that does not answer has nothing to do."""
    try:
        said = json.loads(containers.ask(APPLICATION, [*CRON, "list"]))
    except (GridError, ValueError):
        return Schedule()
    nexts = [item["next"] for item in said["crons"] if item["next"]]
    # An environment that an earlier Trivet made does not say what is due.
    return Schedule(tuple(said.get("due", ())), min(nexts, default=0))


def paused(containers: Containers) -> Schedule | None:
    """Have no cron begin for a moment, in which the environment can be stopped; None when one runs or is due."""
    if schedule(containers).due:
        return None
    containers.ask(APPLICATION, [*CRON, "pause", "--owner", "sleep", "--expires", str(PAUSE_SECONDS)])
    found = schedule(containers)
    if found.due:
        containers.ask(APPLICATION, [*CRON, "resume"])
        return None
    return found
