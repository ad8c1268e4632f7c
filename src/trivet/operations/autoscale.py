# SPDX-License-Identifier: GPL-3.0-or-later
"""Scale the web nodes to the load."""

from __future__ import annotations

import time
from dataclasses import replace

from trivet.changes.run.events import Listener, Noted, ignore_event
from trivet.changes.run.lease import lease_holder
from trivet.changes.run.runs import list_runs
from trivet.changes.run.stop import StopRequest
from trivet.changes.scaling import ScaleIn, ScaleOut
from trivet.changes.scaling.plan import SCALE_OUT
from trivet.changes.scaling.record import UNFINISHED_IN, UNFINISHED_OUT, WebNodeRecord
from trivet.errors import ChangeHalted, ChangeStopped, TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.providers import provider_for
from trivet.machines.remote import Nodes
from trivet.metrics.demand import Decision, Demand, Limits, decide, queries
from trivet.metrics.read import Reader, require_metrics
from trivet.model import Environment, Node
from trivet.operations.load_test import reported

RETRY_SECONDS = 600
"""The delay before another scale-out after a failed one."""
RECENT_RUNS = 10


def check_autoscale(environment: Environment) -> Limits:
    """Return the autoscaling limits, without contacting a node.

    Raises:
        InputError: The environment lacks limits, metrics, a provider or an inventory directory.
    """
    limits = Limits.of(environment.variables, environment.inventory)
    require_metrics(environment)
    provider_for(environment)
    WebNodeRecord(environment)
    return limits


def plan_autoscale(environment: Environment) -> Decision:
    """Decide how many web nodes the load needs. Changes nothing."""
    limits, record, count = check_autoscale(environment), WebNodeRecord(environment), len(environment.web_nodes)
    with Nodes(environment) as nodes:
        demand = Demand(**{name: round(value, 3) for name, value in Reader(nodes).highest(queries(limits)).items()})
        decision = decide(limits, demand, len(environment.nodes), count)
        if unfinished := record.of(*UNFINISHED_IN) or record.of(*UNFINISHED_OUT):
            names = ", ".join(host.name for host in unfinished)
            decision = Decision(count, count - len(unfinished), f"an earlier run left {names} unfinished", demand)
        if decision.wanted != count and (blocker := _find_blocker(nodes, record, decision)):
            return replace(decision, wanted=count, reason=f"{decision.reason}; but {blocker}")
    return decision


def _find_blocker(nodes: Nodes, record: WebNodeRecord, decision: Decision) -> str:
    if holder := lease_holder(nodes):
        return f"the lease is held: {holder}"
    if decision.wanted < decision.web_nodes:
        newest_first = sorted(record.hosts, key=lambda host: -host.node_id)
        candidates = record.of(*UNFINISHED_IN) or record.of(*UNFINISHED_OUT) or newest_first
        count = decision.web_nodes - decision.wanted
        is_user_machine = len(candidates) < count or any(host.given for host in candidates[:count])
        return (
            "the next node to remove was added with --host: raise min, or scale in manually" if is_user_machine else ""
        )
    last = next((run for run in list_runs(nodes, RECENT_RUNS) if run.kind == SCALE_OUT), None)
    if last and last.state != "done" and time.time() < (last.began or 0) + (last.seconds or 0) + RETRY_SECONDS:
        return f"the last scale-out did not complete, so the next one waits {RETRY_SECONDS // 60} minutes"
    return ""


def autoscale(
    environment: Environment, decision: Decision, *, listener: Listener = ignore_event, stop: StopRequest | None = None
) -> None:
    """Apply the decision of :func:`plan_autoscale`. If a scale-out fails, remove its machines."""
    difference = decision.wanted - decision.web_nodes
    if difference < 0:
        reported(
            environment,
            lambda inner: ScaleIn(environment, -difference, listener=inner, stop=stop).apply(),
            listener=listener,
        )
    elif difference > 0:
        plan = ScaleOut(environment, difference).plan()
        try:
            reported(
                environment,
                lambda inner: ScaleOut(environment, difference, listener=inner, stop=stop).apply(plan),
                listener=listener,
            )
        except ChangeHalted as error:
            if _is_leased(environment):
                raise
            reason = error.message.partition(" (the other nodes")[0]
            listener(Noted(f"removing the new machines: {reason}"))
            try:
                _remove_new_machines(load_environment(str(environment.inventory)), plan.names, listener)
                ScaleOut(environment, difference).abort(plan)
            except ChangeStopped:
                raise
            except TrivetError as cleanup:
                message = f"the scale-out failed: {reason}. Its cleanup failed too: {cleanup.message}"
                raise ChangeHalted(message, f"trivet status {environment.label}") from cleanup
            raise ChangeHalted(
                f"the scale-out failed, and its machines were removed: {reason}",
                f"trivet activity runs {environment.label}",
            ) from error


def _is_leased(environment: Environment) -> bool:
    """Return whether another run holds the lease now. It may be creating a machine with the same name."""
    with Nodes(environment) as nodes:
        return lease_holder(nodes) is not None


def _remove_new_machines(environment: Environment, names: tuple[str, ...], listener: Listener) -> None:
    """Remove the machines of a failed scale-out, which would otherwise be billed without anyone noticing."""
    record = WebNodeRecord(environment)
    for name in sorted(set(names) - {host.name for host in record.hosts}):
        provider_for(environment).delete(Node(name, 0, ""))
    if unfinished := record.of(*UNFINISHED_OUT):
        reported(
            environment, lambda inner: ScaleIn(environment, len(unfinished), listener=inner).apply(), listener=listener
        )
