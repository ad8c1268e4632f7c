# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans for cluster actions in a common format, with a digest by which a user confirms exactly that plan."""

from __future__ import annotations

import json
import subprocess
from http import HTTPStatus

from trivet.changes.deploy.plan import DEPLOY_STEPS, ROLLBACK_STEPS, WHAT_HAPPENS, DeployStep
from trivet.changes.report.formatting import duration
from trivet.console_backend.action import ActionRequest
from trivet.console_backend.caller import Caller
from trivet.console_backend.credentials import hashed
from trivet.console_backend.runner import parse_error
from trivet.console_backend.wire import Data, Refused
from trivet.model.action import Trait
from trivet.model.action_table import MERGE, RECOVER, ROLLBACK
from trivet.push.merge import Branches

PLAN_SECONDS = 240.0
WHOLE_SITE_ACTIONS = ("guard maintenance", "guard password")
"""Their commands have no ``--plan``."""


def plan_of(program: tuple[str, ...], caller: Caller, action: ActionRequest) -> Data | None:
    """Return the current plan for an action, or None if it needs none. This changes nothing.

    The keys are ``summary``, ``subjects`` and ``steps`` (lists of ``name`` and ``what``), ``warnings``, ``refusals``,
    ``expected_seconds`` and ``digest``.
    """
    project = caller.projects[action.place.project]
    if not action.form.planned or (action.name == MERGE and action.values["target"] not in project.branches):
        return None
    if action.name == MERGE:
        fields = _merge_plan(Branches(project.repository, caller.person), action.place.branch, action.values["target"])
    elif action.name == ROLLBACK:
        fields = _rollback_plan(action)
    elif action.changes_guard:
        fields = _guard_plan(program, action)
    elif action.form.takes is Trait.UNFINISHED:
        run = action.place.unfinished or {}
        fields = {"summary": f"{action.what}: {run.get('what')}", "subjects": [_row(run.get("id"), run.get("state"))]}
    else:
        fields = (_recovery_plan if action.name == RECOVER else _change_plan)(_run_plan_command(program, action))
    plan = {"subjects": [], "steps": [], "warnings": [], "refusals": [], "expected_seconds": None, **fields}
    # The digest omits warnings and durations, whose numbers vary between calls.
    confirmed = [action.argv(), *(plan[key] for key in ("summary", "subjects", "steps"))]
    return {**plan, "digest": hashed(json.dumps(confirmed))[:32]}


def _row(name: object, what: object) -> Data:
    return {"name": str(name), "what": str(what)}


def _steps(steps: tuple[DeployStep, ...]) -> list[Data]:
    return [_row(step, WHAT_HAPPENS[step]) for step in steps]


def _merge_plan(branches: Branches, source: str, target: str) -> Data:
    commits = branches.ahead(source, target)
    return {
        "summary": f"merge {source} into {target}, now at {str(branches.commit(target))[:7]}, and deploy it",
        "subjects": [_row(*commit) for commit in commits],
        "steps": _steps(DEPLOY_STEPS),
        "refusals": [] if commits else [{"reason": f"{target} already contains all commits of {source}", "next": None}],
    }


def _rollback_plan(action: ActionRequest) -> Data:
    return {
        "summary": f"activate {action.values['instance']} instead of {action.place.latest('releases').get('current')}",
        "steps": _steps(ROLLBACK_STEPS),
        "warnings": [
            "the database and the Git branch are not changed",
            "if a deploy was interrupted, that deploy is rolled back instead",
        ],
    }


def _guard_plan(program: tuple[str, ...], action: ActionRequest) -> Data:
    if action.values.get("watch") or action.values.get("enforce") == "":
        return {"summary": action.what, "warnings": ["this only counts requests, and refuses none"]}
    if action.name in WHOLE_SITE_ACTIONS:
        return {"summary": action.what, "warnings": ["this closes the site to customers"]}
    preview = _run_plan_command(program, action, "rules")
    effect = f"{preview['refused']:,} of {preview['requests']:,} requests in the last {duration(preview['seconds'])}"
    return {
        "summary": action.what,
        "subjects": [_row(rule["kind"], rule["description"]) for rule in preview["rules"]],
        "warnings": [f"this would have refused {effect}", *preview["warnings"]],
    }


def _recovery_plan(output: Data) -> Data:
    steps = output["steps"]
    return {
        "summary": "run the agents' repairs",
        "subjects": [_row(step["node"], " ".join(step["order"])) for step in steps if step["order"]],
        "warnings": [*(f"{step['node']}: {step['reason']}" for step in steps), *output["silent"].values()],
        "refusals": [] if steps else [{"reason": "there is nothing to recover", "next": None}],
    }


def _change_plan(output: Data) -> Data:
    """Convert the plan of a rollout, a deploy or a restore."""
    labels = {"backup": "backup", "customers": "customer impact", "kept": "replaced data is kept"}
    unverified = ["this backup has not been verified"] if output.get("proven") is False else []
    return {
        "summary": output.get("purpose") or output["change"]["summary"],
        "subjects": [
            *(_row(node["name"], node["reason"]) for node in output.get("nodes", ())),
            *(_row(name, output[key]) for key, name in labels.items() if output.get(key)),
        ],
        "steps": [_row(step["step"], step["what"]) for step in output["steps"]],
        "warnings": [*output.get("warnings", ()), *unverified],
        "refusals": output["refusals"],
        "expected_seconds": output.get("expected_seconds"),
    }


def _run_plan_command(program: tuple[str, ...], action: ActionRequest, expected_key: str = "steps") -> Data:
    command = [*program, *(word for word in action.argv("--plan", "--json") if word != "--yes")]
    try:
        result = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PLAN_SECONDS, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise Refused(
            HTTPStatus.GATEWAY_TIMEOUT,
            f"planning timed out after {PLAN_SECONDS:.0f} s",
            f"trivet status {action.place.id}",
        ) from error
    output: Data = json.loads(result.stdout.splitlines()[-1]) if result.stdout else {}
    if expected_key not in output:
        raise Refused(HTTPStatus.CONFLICT, *parse_error(result.stderr.splitlines(), result.returncode))
    return output
