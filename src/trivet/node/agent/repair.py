# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether, when and how often the healer repairs a symptom. Pure.

A symptom must persist for several consecutive checks, so that transient problems are left alone. A repair is retried a
few times with exponential backoff, then abandoned. Cluster-wide repairs are done by one node, which every node computes
the same way. Nodes may briefly disagree on who is reachable, so these repairs also take the lease
(:mod:`trivet.node.agent.lease`).
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from trivet.node.agent.symptoms import symptoms
from trivet.node.common.symptom import Symptom, View
from trivet.node.health.decode import decode
from trivet.node.health.facts import LeaseMode, NodeFacts
from trivet.node.specs.registry import SERVICES, drainable, enabled_services

AGENT_OWNER = "agent@"
"""The prefix of the lease owner when an agent takes the lease for a repair."""


@dataclass(frozen=True)
class Policy:
    """The healer's retry limits and delays. Times are in seconds."""

    attempts: int = 5
    first_pause: float = 30.0
    growth: float = 2.0
    """The backoff factor: delays are 30, 60, 120 and 240 s."""
    earn_back: float = 120.0
    """One attempt is restored for each such period without the symptom. All five are restored after ten minutes, which
    is also when Kubernetes resets a container's backoff."""
    services: frozenset[str] = frozenset(SERVICES)
    """The services whose symptoms are handled."""
    lease_owner: str = AGENT_OWNER
    """Leases whose owner has this prefix do not block repairs."""
    boot: float = 30.0
    """Grace period after boot, for the services to start. It does not delay the database election."""

    def earned(self, stable_seconds: float) -> int:
        """Return the number of attempts restored after this many seconds without the symptom."""
        return int(stable_seconds // self.earn_back)

    def pause_after(self, attempts: int) -> float:
        """Return the delay after the given attempt, counted from 1."""
        return self.first_pause * self.growth ** (attempts - 1)


@dataclass(frozen=True)
class Incident:
    """The state of a symptom across checks. Timestamps come from the monotonic clock."""

    symptom: Symptom
    since: float
    looks: int = 0
    told: bool = False
    attempts: int = 0
    last_attempt: float | None = None
    last_kind: str | None = None
    gave_up: bool = False
    gone_since: float | None = None
    """When the symptom disappeared. Its attempts are remembered for a while."""


Memory = Mapping[str, Incident]


@dataclass(frozen=True)
class Action:
    """A repair to run now."""

    symptom: Symptom
    attempt: int

    @property
    def needs_lease(self) -> bool:
        return self.symptom.alone or (self.symptom.cluster_wide and not self.symptom.each_its_part)


class IncidentEvent(enum.StrEnum):
    """A state change of an incident."""

    NOTICED = "noticed"
    GAVE_UP = "gave up"
    RESOLVED = "resolved"


@dataclass(frozen=True)
class Notice:
    """A notification about an incident. Each is issued once."""

    news: IncidentEvent
    symptom: Symptom
    since: float
    attempts: int
    alert: bool
    """Whether this node sends the alert."""


@dataclass(frozen=True)
class Decision:
    """The outcome of a health check."""

    memory: Memory
    actions: tuple[Action, ...] = ()
    notices: tuple[Notice, ...] = ()
    held_back: str | None = None
    """Why all repairs are blocked."""


@dataclass
class _Draft:
    """A decision under construction."""

    view: View
    now: float
    policy: Policy
    memory: dict[str, Incident] = field(default_factory=dict)
    actions: list[Action] = field(default_factory=list)
    notices: list[Notice] = field(default_factory=list)


def decide(view: View, memory: Memory, now: float, policy: Policy) -> Decision:
    """Decide on repairs and notifications after a health check. ``now`` is from the monotonic clock."""
    if reason := blocked_reason(view, policy):
        # Checks made while repairs are blocked do not count towards a symptom's threshold.
        reset = {key: replace(incident, looks=0) for key, incident in memory.items()}
        return Decision(reset, held_back=reason)
    draft = _Draft(view, now, policy)
    relevant = [symptom for symptom in symptoms(view) if symptom.service in policy.services]
    if view.own.host.uptime_seconds < policy.boot:
        relevant = [symptom for symptom in relevant if symptom.each_its_part]
    active = {symptom.key: symptom for symptom in relevant if not is_suppressed(view, symptom)}
    for symptom in active.values():
        _handle_incident(draft, _update_incident(memory.get(symptom.key), symptom, draft))
    for key, incident in memory.items():
        if key not in active:
            _resolve_incident(draft, incident)
    return Decision(draft.memory, tuple(draft.actions), tuple(draft.notices))


def _update_incident(known: Incident | None, symptom: Symptom, draft: _Draft) -> Incident:
    if known is not None and known.gone_since is not None:
        attempts = known.attempts - draft.policy.earned(draft.now - known.gone_since)
        gave_up = known.gave_up and attempts >= draft.policy.attempts
        known = replace(
            known, since=draft.now, looks=0, told=False, gone_since=None, attempts=attempts, gave_up=gave_up
        )
        if attempts <= 0:
            known = None
    if known is None:
        return Incident(symptom, since=draft.now, looks=1)
    # A symptom that now needs more checks has entered a new phase, which gets all of them.
    return replace(known, symptom=symptom, looks=1 if symptom.looks > known.symptom.looks else known.looks + 1)


def _handle_incident(draft: _Draft, incident: Incident) -> None:
    """Record an active incident, and add any notification or repair that is due."""
    symptom = incident.symptom
    if incident.looks >= symptom.looks:
        if not incident.told and (not symptom.waits or repair_leader(draft.view) == draft.view.config.name):
            incident = replace(incident, told=True)
            draft.notices.append(_notice(draft, IncidentEvent.NOTICED, incident))
        remedy = symptom.remedy
        if remedy is not None and _is_responsible(draft.view, symptom) and _is_retry_due(draft, incident, remedy.kind):
            incident = _attempt(draft, incident, remedy.kind)
    draft.memory[symptom.key] = incident


def _attempt(draft: _Draft, incident: Incident, kind: str) -> Incident:
    if incident.attempts >= draft.policy.attempts:
        if not incident.gave_up:
            incident = replace(incident, gave_up=True)
            draft.notices.append(_notice(draft, IncidentEvent.GAVE_UP, incident))
        return incident
    action = Action(incident.symptom, incident.attempts + 1)
    if incident.symptom.alone and any(other.symptom.alone for other in draft.actions):
        return incident  # Only one disruptive repair at a time.
    draft.actions.append(action)
    return replace(incident, attempts=action.attempt, last_attempt=draft.now, last_kind=kind)


def without_attempt(memory: Memory, action: Action) -> Memory:
    """Take back an attempt that did not start, and its backoff delay.

    The symptom must persist for all its checks again, because the other owner's work may resolve it.
    """
    key = action.symptom.key
    return {**memory, key: replace(memory[key], looks=0, attempts=action.attempt - 1, last_attempt=None)}


def _is_retry_due(draft: _Draft, incident: Incident, kind: str) -> bool:
    """Return whether the backoff delay has passed. A different action, as the next step, needs no delay."""
    if incident.last_attempt is None or (kind != incident.last_kind and incident.attempts < draft.policy.attempts):
        return True
    return draft.now - incident.last_attempt >= draft.policy.pause_after(incident.attempts)


def _is_responsible(view: View, symptom: Symptom) -> bool:
    if not symptom.cluster_wide:
        return True
    if not _has_majority(view) or any(
        not _can_repair(facts) or facts.host.package_lock for facts in view.heard.values()
    ):
        return False
    return symptom.each_its_part or repair_leader(view) == view.config.name


def _resolve_incident(draft: _Draft, incident: Incident) -> None:
    if incident.gone_since is None:
        if incident.told:
            draft.notices.append(_notice(draft, IncidentEvent.RESOLVED, incident))
        incident = replace(incident, gone_since=draft.now)
    if incident.attempts > draft.policy.earned(draft.now - (incident.gone_since or draft.now)):
        draft.memory[incident.symptom.key] = incident


def _notice(draft: _Draft, news: IncidentEvent, incident: Incident) -> Notice:
    symptom = incident.symptom
    alert = not symptom.cluster_wide or repair_leader(draft.view) in (None, draft.view.config.name)
    return Notice(news, symptom, incident.since, incident.attempts, alert)


def repair_leader(view: View) -> str | None:
    """Return the node that runs cluster-wide repairs: the lowest id that responds and is able to repair.

    Return None if no majority of the members responds.
    """
    if not _has_majority(view):
        return None
    candidates = [
        member for member in view.config.members if (facts := view.heard.get(member.name)) and _can_repair(facts)
    ]
    return min(candidates, key=lambda member: member.node_id).name if candidates else None


def _has_majority(view: View) -> bool:
    return len(view.heard) * 2 > len(view.config.members)


def _can_repair(facts: NodeFacts) -> bool:
    return facts.host.error is None and facts.host.pause is None


def blocked_reason(view: View, policy: Policy) -> str | None:
    host = view.own.host
    if host.error is not None:
        return f"cannot read the flags of this node: {host.error}"
    if host.pause is not None:
        return f"paused by {host.pause.owner}"
    for facts in (view.own, *view.peers.values()):
        vote = facts.host.vote
        if vote is not None and blocks_repairs(vote.owner, vote.mode, policy.lease_owner):
            return f"{vote.owner} holds the lease for: {vote.purpose}"
    if host.package_lock:
        return "the package manager is running"
    if host.uptime_seconds < policy.boot and len(view.heard) < len(view.config.members):
        return "the machine has just booted"
    services = [service for service in enabled_services(view.config.terms) if service in drainable(view.config.terms)]
    drains = [drain for service in services if (drain := view.own.drained(service))]
    if len(drains) == len(services):
        return f"drained by {drains[0].owner}"
    return None


def blocks_repairs(owner: str, mode: object, own_prefix: str = AGENT_OWNER) -> bool:
    """Return whether a vote blocks repairs. A backup's vote does not.

    Args:
        mode: A :class:`LeaseMode`. An older agent's vote has none, and always blocks.
        own_prefix: Owners with this prefix never block.
    """
    return mode != LeaseMode.NO_CHANGE and not owner.startswith(own_prefix)


def is_suppressed(view: View, symptom: Symptom) -> bool:
    """Return whether the symptom's unit is disabled or its service is drained on purpose."""
    if symptom.subject in view.own.host.disabled_units:
        return True
    concerned = view.heard.values() if symptom.cluster_wide else (view.own,)
    return any(facts.drained(symptom.service) is not None for facts in concerned)


def memory_to_dict(memory: Memory) -> dict[str, Any]:
    return {key: asdict(incident) for key, incident in memory.items()}


def memory_from_dict(data: Mapping[str, Any]) -> Memory:
    """Invert :func:`memory_to_dict`. Raise ``TypeError`` or ``ValueError`` for invalid data."""
    memory = {}
    for key, item in data.items():
        incident = decode(Incident, {**item, "last_kind": None, "symptom": {**item["symptom"], "remedy": None}})
        kind = item.get("last_kind")
        memory[key] = replace(incident, last_kind=str(kind) if kind else None)
    return memory
