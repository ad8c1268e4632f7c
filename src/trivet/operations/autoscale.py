# SPDX-License-Identifier: GPL-3.0-or-later
"""Web nodes that come and go with the load."""

from __future__ import annotations

import time
from dataclasses import replace

from trivet.changes.run.events import Listener, Noted, unheard
from trivet.changes.run.lease import lease_holder
from trivet.changes.run.runs import list_runs
from trivet.changes.run.stop import StopRequest
from trivet.changes.scaling import ScaleIn, ScaleOut
from trivet.changes.scaling.plan import SCALE_OUT
from trivet.changes.scaling.record import UNFINISHED_IN, UNFINISHED_OUT, Record
from trivet.errors import ChangeHalted
from trivet.machines.ansible import load_environment
from trivet.machines.providers import provider_for
from trivet.machines.remote import Nodes
from trivet.metrics.demand import Decision, Demand, Limits, decide, queries
from trivet.metrics.read import Reader, need_metrics
from trivet.model import Environment, Node
from trivet.operations.load_test import reported

__all__ = ["Decision", "autoscale", "check_autoscale", "plan_autoscale"]

RETRY_SECONDS = 600
"""After a scale-out that did not end well."""
RUNS = 10


def check_autoscale(environment: Environment) -> Limits:
    """The limits of an environment that can be scaled. Nothing is contacted.

    Raises:
        InputError: it lacks limits, metrics, a provider, or an inventory folder.
    """
    limits = Limits.of(environment.variables, environment.inventory)
    need_metrics(environment)
    provider_for(environment)
    Record(environment)
    return limits


def plan_autoscale(environment: Environment) -> Decision:
    """How many web nodes there are to be now, and why. Touches nothing.

    Raises:
        TrivetError: for bad settings, and when no store answers.
    """
    limits, record, count = check_autoscale(environment), Record(environment), len(environment.web_nodes)
    with Nodes(environment) as nodes:
        demand = Demand(**{name: round(value, 3) for name, value in Reader(nodes).highest(queries(limits)).items()})
        decision = decide(limits, demand, len(environment.nodes), count)
        if unfinished := record.of(*UNFINISHED_IN) or record.of(*UNFINISHED_OUT):
            names = ", ".join(host.name for host in unfinished)
            decision = Decision(count, count - len(unfinished), f"an earlier run has left {names} unfinished", demand)
        if decision.wanted != count and (why := _hindrance(nodes, record, decision)):
            return replace(decision, wanted=count, reason=f"{decision.reason}; but {why}")
    return decision


def _hindrance(nodes: Nodes, record: Record, decision: Decision) -> str:
    if holder := lease_holder(nodes):
        return f"the lease is held: {holder}"
    if decision.wanted < decision.web_nodes:
        youngest = sorted(record.hosts, key=lambda host: -host.node_id)
        going = record.of(*UNFINISHED_IN) or record.of(*UNFINISHED_OUT) or youngest
        count = decision.web_nodes - decision.wanted
        own = len(going) < count or any(host.given for host in going[:count])
        return "the next to go is a machine of your own: raise min, or scale it in" if own else ""
    last = next((run for run in list_runs(nodes, RUNS) if run.kind == SCALE_OUT), None)
    if last and last.state != "done" and time.time() < (last.began or 0) + (last.seconds or 0) + RETRY_SECONDS:
        return f"the last scale-out did not end well, and the next waits for {RETRY_SECONDS // 60} minutes"
    return ""


def autoscale(
    environment: Environment, decision: Decision, *, listener: Listener = unheard, stop: StopRequest | None = None
) -> None:
    """Do what :func:`plan_autoscale` has decided. The machines of a scale-out that fails are removed again.

    Raises:
        TrivetError: when it is refused, stopped or has failed.
    """
    more = decision.wanted - decision.web_nodes
    if more < 0:
        reported(
            environment, lambda heard: ScaleIn(environment, -more, listener=heard, stop=stop).apply(), listener=listener
        )
    elif more > 0:
        plan = ScaleOut(environment, more).plan()
        try:
            reported(
                environment,
                lambda heard: ScaleOut(environment, more, listener=heard, stop=stop).apply(plan),
                listener=listener,
            )
        except ChangeHalted as error:
            if _is_leased(environment):
                raise
            reason = error.message.partition(" (the other nodes")[0]
            listener(Noted(f"taking the new machines back: {reason}"))
            _take_back(load_environment(str(environment.inventory)), plan.names, listener)
            raise ChangeHalted(
                f"the scale-out failed, and its machines were removed: {reason}",
                f"trivet activity runs {environment.label}",
            ) from error


def _is_leased(environment: Environment) -> bool:
    """Whether another run has the lease by now. It may be making a machine of the same name."""
    with Nodes(environment) as nodes:
        return lease_holder(nodes) is not None


def _take_back(environment: Environment, names: tuple[str, ...], listener: Listener) -> None:
    """Nobody is there to look at a machine that did not boot, and it costs money."""
    record = Record(environment)
    for name in sorted(set(names) - {host.name for host in record.hosts}):
        provider_for(environment).delete(Node(name, 0, ""))
    if begun := record.of(*UNFINISHED_OUT):
        reported(environment, lambda heard: ScaleIn(environment, len(begun), listener=heard).apply(), listener=listener)
