# SPDX-License-Identifier: GPL-3.0-or-later
"""What the engine needs to know of an environment at one moment, drawn from its facts and its verdict. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from trivet.changes.rollout.plan import Roles
from trivet.machines.remote import Observation
from trivet.model import Environment
from trivet.node.health.facts import RESTART, NodeFacts, Unreachable
from trivet.node.health.findings import Finding, State
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.services.database.clients import address_of, words
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.roles import writer
from trivet.node.services.gateway.facts import GatewayFacts
from trivet.node.services.gateway.roles import gateway_holders
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.services.redis.facts import RedisFacts
from trivet.node.services.redis.roles import SESSIONS_FIRST, redis_primary
from trivet.node.services.search.facts import SearchFacts
from trivet.node.services.web.facts import WebFacts
from trivet.node.specs.debian import BOOKWORM
from trivet.node.specs.gateway import MODE
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.registry import differences
from trivet.node.status.assess import HealthReport

DATABASE_IN_SERVICE = ("Synced", "Donor/Desynced")


@dataclass(frozen=True, slots=True)
class View:
    """An environment at one moment.

    Attributes:
        roles: what each node holds, in the order of the inventory.
        out_of_service: by node, why it does not serve customers; a node that serves is not there.
        unreachable: nodes that do not answer.
        session_mib: memory that the sessions take, by node, in MiB.
        pending: services that wait for a restart, by node.
        kept: by node, the clients of its database that a change of it would cut, in words.
        strangers: why the nodes are not those of the inventory, in words.
        machines: what each machine is and has, as JSON data for the report.
        releases: the Debian that each node was set up with, by its name.
        without_search: nodes that answer, and whose search engine is in no cluster.
        php_packages: those that the releases on the nodes need.
    """

    verdict: HealthReport
    roles: Mapping[str, Roles]
    out_of_service: Mapping[str, str] = field(default_factory=dict)
    unreachable: frozenset[str] = frozenset()
    session_mib: Mapping[str, int] = field(default_factory=dict)
    pending: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    kept: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    strangers: tuple[str, ...] = ()
    machines: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    releases: Mapping[str, str] = field(default_factory=dict)
    without_search: frozenset[str] = frozenset()
    php_packages: frozenset[str] = frozenset()

    @property
    def state(self) -> State:
        """The verdict's."""
        return self.verdict.state

    def blocking(self, drained: str | None = None) -> list[str]:
        """Why a rotation may not go on; what is only the drain of ``drained`` does not block."""
        return blocking(self.verdict, drained)

    def not_serving(self, but: str) -> list[str]:
        """Why the nodes other than ``but`` could not carry the shop, in words; empty when all of them can."""
        return [f"{name}: {why}" for name, why in self.out_of_service.items() if name != but]

    def against_stop(self, name: str) -> list[str]:
        """Why the services of a node may not be stopped, in words; empty when the others do without them."""
        # One engine alone is no majority. Where this node's is gone already, its stop takes none away.
        is_gone = name in self.without_search | self.unreachable
        missed = () if is_gone else self.without_search - self.out_of_service.keys()
        return self.not_serving(but=name) + [f"{other}: its search engine is in no cluster" for other in sorted(missed)]

    def to_line(self, when: str) -> dict[str, Any]:
        """The journal's ``snapshot`` line."""
        findings = [
            {"service": item.service, "node": item.node, "state": item.state.value, "reason": item.reason}
            for item in self.verdict.findings
            if item.state is not State.HEALTHY or item.is_note
        ]
        return {"when": when, "state": self.state.value, "findings": findings, "nodes": dict(self.machines)}


def blocking(verdict: HealthReport, drained: str | None) -> list[str]:
    """Reasons why a rotation may not go on, in words; what is only the drain of ``drained`` does not block."""
    return [
        f"{finding.node or 'cluster'}: {finding.service}: {finding.reason}"
        for finding in verdict.findings
        if finding.state is not State.HEALTHY and not (finding.by_drain and finding.node == drained)
    ]


def apart_from(verdict: HealthReport, services: Collection[str], node: str) -> HealthReport:
    """The verdict without these services of a node, and without their clusters, which miss it."""
    kept = (item for item in verdict.findings if item.service not in services or item.node not in (node, None))
    return replace(verdict, findings=tuple(kept))


def own_blocking(verdict: HealthReport, node: str) -> list[str]:
    """Reasons on one node alone why it may not serve; neither its drain nor other nodes nor the whole cluster count."""
    return [
        f"{finding.node}: {finding.service}: {finding.reason}"
        for finding in verdict.findings
        if finding.node == node and finding.state is not State.HEALTHY and not finding.by_drain
    ]


def others_broken(verdict: HealthReport, node: str) -> list[Finding]:
    """What is broken on other nodes."""
    return [item for item in verdict.findings if item.node not in (None, node) and item.state is State.BROKEN]


def view_of(environment: Environment, observation: Observation) -> View:
    """Draw the view from what was observed."""
    known = {name: facts for name, facts in observation.facts.items() if not isinstance(facts, Unreachable)}
    silent = {name: facts.reason for name, facts in observation.facts.items() if isinstance(facts, Unreachable)}
    out = {name: f"is not reached ({reason})" for name, reason in silent.items()}
    for name, facts in known.items():
        if why := _why_out_of_service(facts):
            out[name] = why
    order = [node.name for node in environment.nodes]
    consuming = {facts.address for facts in known.values() if facts.of(ApplicationFacts).consumers}
    return View(
        verdict=observation.verdict,
        roles=_roles(environment, observation),
        out_of_service={name: out[name] for name in order if name in out},
        unreachable=frozenset(silent),
        session_mib={
            name: session.used_memory // 2**20
            for name, facts in known.items()
            if (session := facts.of(RedisFacts).instances.get("session")) is not None
        },
        pending={name: _waiting(facts) for name, facts in known.items()},
        kept={name: kept for name, facts in known.items() if (kept := _kept(environment, facts, consuming))},
        strangers=tuple(word for name, facts in known.items() for word in _strange(environment, name, facts)),
        machines={name: _machine(facts) for name, facts in known.items()},
        releases=releases_of(observation),
        php_packages=frozenset(name for facts in known.values() for name in facts.of(ApplicationFacts).php_packages),
        without_search=frozenset(
            name for name in order if name in known and not known[name].of(SearchFacts).in_cluster
        ),
    )


def releases_of(observation: Observation) -> dict[str, str]:
    """The Debian that each node was set up with, by its name; without those that do not answer.

    One that says nothing of it was set up when there was Debian 12 alone.
    """
    return {
        name: facts.identity.settings.get(DEBIAN_RELEASE.name, BOOKWORM.name)
        for name, facts in observation.facts.items()
        if not isinstance(facts, Unreachable)
    }


def _waiting(facts: NodeFacts) -> tuple[str, ...]:
    """The services of a node that wait for a restart."""
    return tuple(item.service for item in facts.host.pending if item.kind == RESTART)


def _kept(environment: Environment, facts: NodeFacts, consuming: Collection[str]) -> tuple[str, ...]:
    """The clients of a node's database that a change of the node would cut.

    Args:
        consuming: addresses of nodes with queue consumers, which hold locks for hours and are ended for a hand-over.
    """
    names = {node.address: node.name for node in environment.proxies}
    lasting = facts.of(DatabaseFacts).lasting
    return tuple(words(item, names) for item in lasting if not (item.is_singleton and address_of(item) in consuming))


def _why_out_of_service(facts: NodeFacts) -> str:
    """Why a node does not serve customers: what they meet there, and not every wish that the verdict has."""
    if facts.drained("web") is not None:
        return "is drained"
    page, haproxy = facts.of(WebFacts).direct, facts.of(GatewayFacts).haproxy
    if page.status != 200:
        return f"its own page answers {page.status or page.error or facts.of(WebFacts).error or 'nothing'}"
    if haproxy not in ("active", "reloading"):
        return f"its HAProxy is {haproxy}"
    database = facts.of(DatabaseFacts)
    if database.cluster_status != "Primary" or not database.ready or database.state not in DATABASE_IN_SERVICE:
        return (
            f"its database is {database.state or 'down'} in a component that is {database.cluster_status or 'unknown'}"
        )
    return ""


def _roles(environment: Environment, observation: Observation) -> dict[str, Roles]:
    holders = gateway_holders(observation.facts)
    present_writer = writer(observation.facts)
    primaries = {instance: redis_primary(observation.facts, instance) for instance in SESSIONS_FIRST}
    return {
        node.name: Roles(
            writer=present_writer == node.name,
            redis_primaries=tuple(instance for instance, name in primaries.items() if name == node.name),
            gateways=tuple(address for address, names in holders.items() if node.name in names),
            home="" if environment.balancer else environment.gateways[node.node_id - 1],
            balanced=environment.balancer is not None,
        )
        for node in environment.nodes
    }


def _strange(environment: Environment, name: str, facts: NodeFacts) -> list[str]:
    """What the inventory says of the whole cluster that the node was not set up with.

    Such a change strands the first node of a rolling run: it would come back under a name that its peers refuse.
    """
    have, node = facts.identity, environment.node(name)
    if have.error is not None:
        return []
    wanted = {
        "trivet_environment": (environment.name, have.environment),
        "trivet_address": (node.address, have.address),
        "trivet_node_id": (str(node.node_id), str(have.node_id)),
        MODE.name: (environment.terms[MODE], have.settings.get(MODE.name, MODE.default)),
        "trivet_gateway_addresses": (", ".join(environment.gateways), ", ".join(have.gateways)),
    }
    wanted |= differences(node.variables, have.settings)
    return [
        f"{key} is {new!r} in the inventory and {old!r} on {name}" for key, (new, old) in wanted.items() if new != old
    ]


def _machine(facts: NodeFacts) -> dict[str, Any]:
    return {
        "address": facts.address,
        "vcpus": facts.host.vcpus,
        "memory_mib": facts.host.memory_mib,
        "versions": {
            name: version
            for name, version in {
                "MariaDB": facts.of(DatabaseFacts).version,
                "HAProxy": facts.of(ProxiesFacts).version,
                "search": facts.of(SearchFacts).version,
                "kernel": facts.host.kernel,
            }.items()
            if version
        },
    }
