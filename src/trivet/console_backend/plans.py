# SPDX-License-Identifier: GPL-3.0-or-later
"""What an order would do to a cluster, in one shape, with a digest by which somebody agrees to exactly that."""

from __future__ import annotations

import json
import subprocess
from http import HTTPStatus

from trivet.changes.deploy.plan import DEPLOY_STEPS, ROLLBACK_STEPS, WHAT_HAPPENS, DeployStep
from trivet.console_backend.action import ActionRequest
from trivet.console_backend.caller import Caller
from trivet.console_backend.credentials import hashed
from trivet.console_backend.runner import complaint
from trivet.console_backend.wire import Data, Refused
from trivet.model.action import Trait
from trivet.model.action_table import MERGE, RECOVER, ROLLBACK
from trivet.push.merge import Branches

PLAN_SECONDS = 240.0


def plan_of(program: tuple[str, ...], caller: Caller, order: ActionRequest) -> Data | None:
    """The plan as things are now; None for an order that needs none. Touches nothing.

    Its keys: ``summary``, ``subjects`` and ``steps`` (each a ``name`` with ``what``), ``warnings``, ``refusals``,
    ``expected_seconds`` and ``digest``.
    """
    project = caller.projects[order.place.project]
    if not order.form.planned or (order.name == MERGE and order.values["target"] not in project.branches):
        return None
    if order.name == MERGE:
        made = _of_merge(Branches(project.repository, caller.person), order.place.branch, order.values["target"])
    elif order.name == ROLLBACK:
        made = _of_rollback(order)
    elif order.form.takes is Trait.UNFINISHED:
        run = order.place.unfinished or {}
        made = {"summary": f"{order.what}: {run.get('what')}", "subjects": [_row(run.get("id"), run.get("state"))]}
    else:
        made = (_of_recovery if order.name == RECOVER else _of_change)(_asked(program, order))
    plan = {"subjects": [], "steps": [], "warnings": [], "refusals": [], "expected_seconds": None, **made}
    # Warnings and durations have figures that move from look to look.
    agreed = [order.words(), *(plan[key] for key in ("summary", "subjects", "steps"))]
    return {**plan, "digest": hashed(json.dumps(agreed))[:32]}


def _row(name: object, what: object) -> Data:
    return {"name": str(name), "what": str(what)}


def _steps(steps: tuple[DeployStep, ...]) -> list[Data]:
    return [_row(step, WHAT_HAPPENS[step]) for step in steps]


def _of_merge(branches: Branches, source: str, target: str) -> Data:
    commits = branches.ahead(source, target)
    return {
        "summary": f"merge {source} into {target}, now at {str(branches.commit(target))[:7]}, and deploy it",
        "subjects": [_row(*commit) for commit in commits],
        "steps": _steps(DEPLOY_STEPS),
        "refusals": [] if commits else [{"reason": f"{target} has all that {source} has", "next": None}],
    }


def _of_rollback(order: ActionRequest) -> Data:
    return {
        "summary": f"serve {order.values['instance']} in the place of {order.place.known('releases').get('current')}",
        "steps": _steps(ROLLBACK_STEPS),
        "warnings": [
            "the database and the branch in Git stay as they are",
            "a deploy that was broken off is taken back instead",
        ],
    }


def _of_recovery(said: Data) -> Data:
    steps = said["steps"]
    return {
        "summary": "repair by the rules of the agents",
        "subjects": [_row(step["node"], " ".join(step["order"])) for step in steps if step["order"]],
        "warnings": [*(f"{step['node']}: {step['reason']}" for step in steps), *said["silent"].values()],
        "refusals": [] if steps else [{"reason": "there is nothing to recover", "next": None}],
    }


def _of_change(said: Data) -> Data:
    """Of a rotation, a deploy or a restore."""
    facts = {"backup": "backup", "customers": "customers notice", "kept": "what is replaced stays"}
    unproven = ["this backup was never proven"] if said.get("proven") is False else []
    return {
        "summary": said.get("purpose") or said["change"]["summary"],
        "subjects": [
            *(_row(node["name"], node["reason"]) for node in said.get("nodes", ())),
            *(_row(name, said[key]) for key, name in facts.items() if said.get(key)),
        ],
        "steps": [_row(step["step"], step["what"]) for step in said["steps"]],
        "warnings": [*said.get("warnings", ()), *unproven],
        "refusals": said["refusals"],
        "expected_seconds": said.get("expected_seconds"),
    }


def _asked(program: tuple[str, ...], order: ActionRequest) -> Data:
    """What the command says with ``--plan``."""
    words = [*program, *(word for word in order.words("--plan", "--json") if word != "--yes")]
    try:
        done = subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PLAN_SECONDS, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise Refused(
            HTTPStatus.GATEWAY_TIMEOUT,
            f"there is no plan after {PLAN_SECONDS:.0f} s",
            f"trivet status {order.place.id}",
        ) from error
    said: Data = json.loads(done.stdout.splitlines()[-1]) if done.stdout else {}
    if "steps" not in said:
        raise Refused(HTTPStatus.CONFLICT, *complaint(done.stderr.splitlines(), done.returncode))
    return said
