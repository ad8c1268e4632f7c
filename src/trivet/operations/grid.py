# SPDX-License-Identifier: GPL-3.0-or-later
"""List, evacuate and replicate grid machines, and renew the grid's certificate."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from typing import Any

from trivet.branches.certificate import FAILURE_REPORTED_FILE, Certificate
from trivet.branches.certificate import renew_certificate as renew_router_certificate
from trivet.branches.evacuation import Evacuation
from trivet.branches.state import ACTIVE, BranchEnvironment
from trivet.errors import ChangeHalted, InputError, TrivetError
from trivet.node.common.symptom import Symptom
from trivet.operations.alerts import send_grid_alert
from trivet.operations.integration import Log, local_integration_as, record_activity


class DataLossError(InputError):
    """The environments of a lost machine can only restart from their last replica."""


def local_grid() -> Evacuation:
    return local_integration_as(Evacuation)


def list_machines(grid: Evacuation) -> list[dict[str, Any]]:
    """Return each machine's name, state, total and free memory, and number of active environments."""
    counts = Counter(item.member for item in grid.registry.list() if item.state == ACTIVE)
    return [
        {
            "name": grid.settings.machines.display_name(machine.member),
            "state": "lost" if not machine.is_reachable else "evacuated" if machine.evacuated else "up",
            "memory_mib": machine.memory_mib,
            "free_mib": machine.free_mib,
            "environments": counts[machine.member],
        }
        for machine in grid.members.statuses()
    ]


def evacuate(name: str, log: Log, *, accept_data_loss: bool = False) -> None:
    """Move all environments off a machine, and place no new ones on it. Each move is recorded as an activity.

    Raises:
        ChangeHalted: Some environments could not be moved. The others were.
    """
    grid = local_grid()
    if not accept_data_loss and grid.environments_on(name) and not grid.members.is_reachable(name):
        raise DataLossError(
            f"{name} is lost: changes to its environments since their last replication will be discarded", "add --yes"
        )
    _run_for_each(grid.evacuate(name), "evacuate", grid.relocate, log)


def replicate(log: Log) -> None:
    """Replicate each active environment's data to another machine. Raise ChangeHalted at the end if any failed."""
    grid = local_grid()
    _run_for_each((item for item in grid.registry.list() if item.state == ACTIVE), "", grid.replicate, log)


def renew_certificate(*, retry: bool = False) -> Certificate:
    """Renew the router's certificate if it is due. Send one alert when renewal fails, and one when it recovers.

    Args:
        retry: Skip the one-hour wait after a failure.
    """
    certificate = renew_router_certificate(retry=retry)
    if bool(certificate.failure) == FAILURE_REPORTED_FILE.exists():
        return certificate
    symptom = Symptom(
        service="acme",
        subject="certificate",
        problem="not renewed",
        reason=f"the certificate of branch environments: {certificate.failure or 'renewed'}",
        looks=1,
        next_command="trivet grid certificate --retry",
    )
    if send_grid_alert(symptom, resolved=not certificate.failure):
        if certificate.failure:
            FAILURE_REPORTED_FILE.touch()
        else:
            FAILURE_REPORTED_FILE.unlink(missing_ok=True)
    return certificate


def _run_for_each(
    environments: Iterable[BranchEnvironment], kind: str, action: Callable[[BranchEnvironment, Log], None], log: Log
) -> None:
    """Run an action on every environment, even if some fail. Unless ``kind`` is empty, record each as an activity."""
    problems = []
    for item in environments:
        try:
            with record_activity(kind, item.project, item.branch, log) if kind else nullcontext(log) as item_log:
                action(item, item_log)
        except TrivetError as error:
            problems.append(error.message)
    if problems:
        raise ChangeHalted("; ".join(problems), "trivet environment list")
