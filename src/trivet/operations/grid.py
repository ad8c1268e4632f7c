# SPDX-License-Identifier: GPL-3.0-or-later
"""The machines of a grid: which there are, and what becomes of the environments on one that goes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any

from trivet.branches.certificate import TOLD, Certificate, look_after
from trivet.branches.evacuation import Evacuation
from trivet.branches.state import ACTIVE, BranchEnvironment
from trivet.errors import ChangeHalted, InputError, TrivetError
from trivet.node.common.symptom import Symptom
from trivet.operations.alerts import alert_of_grid
from trivet.operations.integration import Say, acting, integration_here


class DataLossError(InputError):
    """The environments of a lost machine can only restart from their last replica."""


def grid_here() -> Evacuation:
    """The grid that this machine is the first one of."""
    return integration_here(Evacuation)


def listed(grid: Evacuation) -> list[dict[str, Any]]:
    """Each machine: name, state, memory in MiB and how much of it is free, and how many environments live there."""
    living = Counter(item.member for item in grid.registry.list() if item.state == ACTIVE)
    return [
        {
            "name": grid.settings.machines.called(seen.member),
            "state": "lost" if not seen.answers else "evacuated" if seen.evacuated else "up",
            "memory_mib": seen.memory_mib,
            "free_mib": seen.free_mib,
            "environments": living[seen.member],
        }
        for seen in grid.members.seen()
    ]


def evacuate(name: str, say: Say, *, accept_data_loss: bool = False) -> None:
    """Have all environments of a machine live on others, and have it take no more. Each one is an activity.

    Raises:
        InputError: there is no such machine, or no other one.
        ChangeHalted: some stay; the others have gone.
    """
    grid = grid_here()
    if not accept_data_loss and grid.on(name) and not grid.members.answers(name):
        raise DataLossError(f"{name} is lost: what its environments did since their last copy goes", "add --yes")
    _each(grid.evacuate(name), "evacuate", grid.leave, say)


def replicate(say: Say) -> None:
    """Have another machine keep the data of each environment as they are now.

    Raises:
        ChangeHalted: some have no new copy; the others have.
    """
    grid = grid_here()
    _each((item for item in grid.registry.list() if item.state == ACTIVE), "", grid.replicate, say)


def renew_certificate(*, retry: bool = False) -> Certificate:
    """Order the router's certificate if it is due. People are told once of a failure, and once of its end.

    Args:
        retry: do not wait for the hour after a failure.

    Raises:
        InputError: this machine orders none.
    """
    found = look_after(retry=retry)
    if bool(found.failure) == TOLD.exists():
        return found
    symptom = Symptom(
        service="acme",
        subject="certificate",
        problem="not renewed",
        reason=f"the certificate of branch environments: {found.failure or 'it is renewed'}",
        looks=1,
        next_command="trivet grid certificate --retry",
    )
    if alert_of_grid(symptom, resolved=not found.failure):
        if found.failure:
            TOLD.touch()
        else:
            TOLD.unlink(missing_ok=True)
    return found


def _each(
    environments: Iterable[BranchEnvironment], kind: str, act: Callable[[BranchEnvironment, Say], None], say: Say
) -> None:
    """Do something for each environment, whatever becomes of the others.

    Args:
        kind: of the activity that it is; empty for none.
    """
    problems = []
    for item in environments:
        try:
            if kind:
                with acting(kind, item.project, item.branch, say) as line:
                    act(item, line)
            else:
                act(item, say)
        except TrivetError as error:
            problems.append(error.message)
    if problems:
        raise ChangeHalted("; ".join(problems), "trivet environment list")
