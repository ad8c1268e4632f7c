# SPDX-License-Identifier: GPL-3.0-or-later
"""The journal of a scale-out or scale-in, in the same format as a rollout's.

The web node record determines how a change resumes, since Ansible reads it. The journal records who did what, and when.
Each step applies to all nodes of the change, which its lines list in ``nodes``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from trivet.changes.rollout.change import is_rolling
from trivet.changes.rollout.cluster_state import build_cluster_state
from trivet.changes.rollout.plan import Refusal, describe_unfinished
from trivet.changes.run.copies import JournalCopies
from trivet.changes.run.journal import Journal, unfinished_changes
from trivet.changes.scaling.plan import SCALE_IN, SCALE_OUT, STEP_DESCRIPTIONS, InStep, ScalePlan, machine_of
from trivet.changes.scaling.record import Progress, WebHost
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment


def open_journal(
    environment: Environment, copies: JournalCopies, plan: ScalePlan, owner: str, command: str
) -> tuple[Journal, bool]:
    """Return the journal to write to, and whether it continues an earlier run of the same change.

    Other open scaling journals are closed: their work is either part of this plan or abandoned. The caller must hold
    the lease, and a majority of nodes must be reachable.

    Args:
        command: the command that resumes the change.
    """
    continued = None
    for item in unfinished_changes(copies):
        if not _is_scaling(item):
            continue
        journal = Journal.reopen(environment.label, item["id"], copies)
        change = item["change"]
        if continued is None and change["kind"] == plan.kind and set(change.get("nodes", ())) == set(plan.names):
            continued = journal
        else:
            # Its runner may have been killed after the last step, just before writing this line.
            journal.write("done" if _completed_all_steps(journal.lines) else "aborted", by=owner)
    if continued is not None:
        continued.write("resumed", majority=True, owner=owner)
        return continued, True
    journal = Journal.begin(environment.label, owner, copies)
    journal.write("plan", majority=True, owner=owner, plan=plan_line(environment, plan, command))
    return journal, False


def rollout_refusals(environment: Environment, unfinished: Iterable[Mapping[str, Any]]) -> tuple[Refusal, ...]:
    """Return a refusal for each unfinished rollout, since it may have left a node out of service."""
    return tuple(
        Refusal(
            f"{describe_unfinished(item)}, so web nodes cannot be added or removed",
            f"trivet rollout status {environment.label}",
        )
        for item in unfinished
        if is_rolling(item["change"])
    )


def find_completed_journal(
    environment: Environment, unfinished: Iterable[Mapping[str, Any]], copies: JournalCopies, command: str
) -> Journal | None:
    """Return the newest open scaling journal if it belongs to this command and all of its steps are done.

    Its runner was killed just before the final line. Repeating the command must write that line, not scale again.

    Args:
        unfinished: summaries, newest first.
    """
    newest = next((item for item in unfinished if _is_scaling(item)), None)
    if newest is None or newest["change"].get("command") != command:
        return None
    journal = Journal.reopen(environment.label, newest["id"], copies)
    return journal if _completed_all_steps(journal.lines) else None


def read_completed_plan(journal: Journal) -> ScalePlan:
    """Return the plan of a completed change from its journal, with no steps remaining."""
    plan = journal.plan
    kind = plan["change"]["kind"]
    progress = Progress.SERVING if kind == SCALE_OUT else Progress.LEAVING
    nodes = tuple(
        WebHost(node["name"], node["address"], node["node_id"], progress, node["given"]) for node in plan["nodes"]
    )
    return ScalePlan(kind, plan["environment"], nodes, (), continued=True)


def read_durations(journal: Journal) -> tuple[float, dict[str, float]]:
    """Return the seconds up to the end of the last step, and the seconds per step."""
    ends = [line for line in journal.lines if line["kind"] == "end"]
    return ends[-1]["at"] - journal.lines[0]["at"], {line["step"]: line["seconds"] for line in ends}


def plan_line(environment: Environment, plan: ScalePlan, command: str) -> dict[str, Any]:
    """Return the plan in the format that journals and reports use."""
    before, after = _web_node_counts(environment, plan)
    return {
        "environment": plan.environment,
        "change": {
            "kind": plan.kind,
            "nodes": list(plan.names),
            "web_nodes_before": before,
            "web_nodes_after": after,
            "summary": plan.purpose,
            "command": command,
        },
        "nodes": [
            {
                "name": host.name,
                "reason": machine_of(host, plan.size),
                "address": host.address,
                "node_id": host.node_id,
                "given": host.given,
            }
            for host in plan.nodes
        ],
        "steps": [{"step": step, "what": STEP_DESCRIPTIONS[step]} for step in plan.steps],
    }


def snapshot(nodes: Nodes, when: str) -> dict[str, Any]:
    """Return the fields of a ``snapshot`` line with the current health. ``when`` is ``before`` or ``after``."""
    return build_cluster_state(nodes.environment, observe(nodes)).to_line(when)


def _is_scaling(item: Mapping[str, Any]) -> bool:
    return item["change"].get("kind") in (SCALE_OUT, SCALE_IN)


def _completed_all_steps(lines: Sequence[Mapping[str, Any]]) -> bool:
    steps = [line for line in lines if line["kind"] in ("begin", "end")]
    return bool(steps) and (steps[-1]["kind"], steps[-1]["step"]) == ("end", InStep.VERDICT.value)


def _web_node_counts(environment: Environment, plan: ScalePlan) -> tuple[int, int]:
    serving = {node.name for node in environment.web_nodes if node.in_service}
    changed = set(plan.names)
    if plan.kind == SCALE_OUT:
        return len(serving - changed), len(serving | changed)
    return len(serving), len(serving - changed)
