# SPDX-License-Identifier: GPL-3.0-or-later
"""List, evacuate and replicate grid machines, and renew the grid's certificate."""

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
    """Return the grid that this machine controls."""
    return integration_here(Evacuation)


def listed(grid: Evacuation) -> list[dict[str, Any]]:
    """Return each machine's name, state, total and free memory, and number of active environments."""
    counts = Counter(item.member for item in grid.registry.list() if item.state == ACTIVE)
    return [
        {
            "name": grid.settings.machines.called(machine.member),
            "state": "lost" if not machine.answers else "evacuated" if machine.evacuated else "up",
            "memory_mib": machine.memory_mib,
            "free_mib": machine.free_mib,
            "environments": counts[machine.member],
        }
        for machine in grid.members.seen()
    ]


def evacuate(name: str, say: Say, *, accept_data_loss: bool = False) -> None:
    """Move all environments off a machine, and place no new ones on it. Each move is recorded as an activity.

    Raises:
        ChangeHalted: Some environments could not be moved. The others were.
    """
    grid = grid_here()
    if not accept_data_loss and grid.on(name) and not grid.members.answers(name):
        raise DataLossError(
            f"{name} is lost: changes to its environments since their last replication will be discarded", "add --yes"
        )
    _each(grid.evacuate(name), "evacuate", grid.leave, say)


def replicate(say: Say) -> None:
    """Replicate each active environment's data to another machine. Raise ChangeHalted at the end if any failed."""
    grid = grid_here()
    _each((item for item in grid.registry.list() if item.state == ACTIVE), "", grid.replicate, say)


def renew_certificate(*, retry: bool = False) -> Certificate:
    """Renew the router's certificate if it is due. Send one alert when renewal fails, and one when it recovers.

    Args:
        retry: Skip the one-hour wait after a failure.
    """
    certificate = look_after(retry=retry)
    if bool(certificate.failure) == TOLD.exists():
        return certificate
    symptom = Symptom(
        service="acme",
        subject="certificate",
        problem="not renewed",
        reason=f"the certificate of branch environments: {certificate.failure or 'renewed'}",
        looks=1,
        next_command="trivet grid certificate --retry",
    )
    if alert_of_grid(symptom, resolved=not certificate.failure):
        if certificate.failure:
            TOLD.touch()
        else:
            TOLD.unlink(missing_ok=True)
    return certificate


def _each(
    environments: Iterable[BranchEnvironment], kind: str, act: Callable[[BranchEnvironment, Say], None], say: Say
) -> None:
    """Run an action on every environment, even if some fail. Unless ``kind`` is empty, record each as an activity."""
    problems = []
    for item in environments:
        try:
            if kind:
                with acting(kind, item.project, item.branch, say) as activity_log:
                    act(item, activity_log)
            else:
                act(item, say)
        except TrivetError as error:
            problems.append(error.message)
    if problems:
        raise ChangeHalted("; ".join(problems), "trivet environment list")
