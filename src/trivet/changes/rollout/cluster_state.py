# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster state that the rollout engine needs, derived from node facts and the health report."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from trivet.changes.rollout.plan import PlannedNode, Roles, order_nodes
from trivet.machines.remote import Observation
from trivet.model import Environment
from trivet.node.health.facts import RESTART, NodeFacts, Unreachable
from trivet.node.health.findings import Finding, State
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.services.database.clients import address_of, describe_client
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.roles import writer
from trivet.node.services.gateway.facts import GatewayFacts
from trivet.node.services.gateway.roles import gateway_holders
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.services.redis.facts import RedisFacts
from trivet.node.services.redis.roles import SWITCHOVER_ORDER, redis_primary
from trivet.node.services.search.facts import SearchFacts
from trivet.node.services.web.facts import WebFacts
from trivet.node.specs.debian import BOOKWORM
from trivet.node.specs.gateway import MODE
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.registry import differences
from trivet.node.status.assess import HealthReport

DATABASE_IN_SERVICE = ("Synced", "Donor/Desynced")


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The state of an environment at one point in time.

    Attributes:
        verdict: the health report.
        roles: each node's roles, in inventory order.
        out_of_service: the reason for each node that does not serve traffic.
        session_mib: memory used by sessions, by node.
        pending: services with a pending restart, by node.
        kept: descriptions of the database clients that changing a node would disconnect, by node.
        strangers: descriptions of cluster-wide settings that differ between the inventory and the nodes.
        machines: each machine's resources and versions, as JSON data for the report.
        releases: codename of each node's Debian release.
        without_search: reachable nodes whose search engine has not joined a cluster.
        php_packages: PHP packages that the application releases on the nodes need.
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

    def order(self, names: Collection[str]) -> tuple[PlannedNode, ...]:
        """Return these nodes in the order in which to update them."""
        return order_nodes({name: roles for name, roles in self.roles.items() if name in names})

    def blocking(self, replaced: str | None = None) -> list[str]:
        """Return the problems that block a rollout. A node to be ``replaced`` may be their cause, so is exempt."""
        return self.not_serving(but=replaced) if replaced else blocking_problems(self.verdict, drained=None)

    def not_serving(self, but: str) -> list[str]:
        """Return why nodes other than ``but`` are out of service."""
        return [f"{name}: {why}" for name, why in self.out_of_service.items() if name != but]

    def stop_blockers(self, name: str) -> list[str]:
        # A single search engine has no quorum. If this node's engine is already down, stopping it loses nothing.
        is_gone = name in self.without_search | self.unreachable
        missing_search = () if is_gone else self.without_search - self.out_of_service.keys()
        return self.not_serving(but=name) + [
            f"{other}: its search engine has not joined the cluster" for other in sorted(missing_search)
        ]

    def to_line(self, when: str) -> dict[str, Any]:
        """Return the fields of the journal's ``snapshot`` line."""
        findings = [
            {"service": item.service, "node": item.node, "state": item.state.value, "reason": item.reason}
            for item in self.verdict.findings
            if item.state is not State.HEALTHY or item.is_note
        ]
        return {"when": when, "state": self.verdict.state.value, "findings": findings, "nodes": dict(self.machines)}


def describe_problems(findings: Iterable[Finding]) -> list[str]:
    return [
        f"{item.node or 'cluster'}: {item.service}: {item.reason}"
        for item in findings
        if item.state is not State.HEALTHY
    ]


def blocking_problems(report: HealthReport, drained: str | None) -> list[str]:
    """Return the problems that block a rollout, ignoring those caused by the drain of node ``drained``."""
    return describe_problems(item for item in report.findings if not (item.by_drain and item.node == drained))


def exclude_services(report: HealthReport, services: Collection[str], node: str) -> HealthReport:
    """Return the health report without these services' findings for the node and for the whole cluster."""
    findings = (item for item in report.findings if item.service not in services or item.node not in (node, None))
    return replace(report, findings=tuple(findings))


def node_problems(report: HealthReport, node: str) -> list[str]:
    return describe_problems(item for item in report.findings if item.node == node and not item.by_drain)


def broken_on_other_nodes(report: HealthReport, node: str) -> list[Finding]:
    return [item for item in report.findings if item.node not in (None, node) and item.state is State.BROKEN]


def build_cluster_state(environment: Environment, observation: Observation) -> ClusterState:
    reachable = {name: facts for name, facts in observation.facts.items() if not isinstance(facts, Unreachable)}
    order = [node.name for node in environment.nodes]
    consuming = {facts.address for facts in reachable.values() if facts.of(ApplicationFacts).consumers}
    return ClusterState(
        verdict=observation.verdict,
        roles=_roles(environment, observation),
        out_of_service={
            name: reason
            for name in order
            if name in observation.facts and (reason := _why_out_of_service(observation.facts[name]))
        },
        unreachable=frozenset(observation.facts.keys() - reachable.keys()),
        session_mib={
            name: session.used_memory // 2**20
            for name, facts in reachable.items()
            if (session := facts.of(RedisFacts).instances.get("session")) is not None
        },
        pending={
            name: tuple(item.service for item in facts.host.pending if item.kind == RESTART)
            for name, facts in reachable.items()
        },
        kept={
            name: clients
            for name, facts in reachable.items()
            if (clients := _blocking_clients(environment, facts, consuming))
        },
        strangers=tuple(
            difference
            for name, facts in reachable.items()
            for difference in _identity_mismatches(environment, name, facts)
        ),
        machines={name: _machine_details(facts) for name, facts in reachable.items()},
        releases=debian_releases(observation),
        php_packages=frozenset(
            name for facts in reachable.values() for name in facts.of(ApplicationFacts).php_packages
        ),
        without_search=frozenset(
            name for name in order if name in reachable and not reachable[name].of(SearchFacts).in_cluster
        ),
    )


def debian_releases(observation: Observation) -> dict[str, str]:
    """Return the codename of each reachable node's Debian release.

    Nodes that record none were set up when only Debian 12 was supported.
    """
    return {
        name: facts.identity.settings.get(DEBIAN_RELEASE.name, BOOKWORM.name)
        for name, facts in observation.facts.items()
        if not isinstance(facts, Unreachable)
    }


def _blocking_clients(environment: Environment, facts: NodeFacts, consuming: Collection[str]) -> tuple[str, ...]:
    """Describe the database clients that changing the node would disconnect.

    Args:
        consuming: addresses of nodes with queue consumers, which hold locks for hours. They are not counted, since
            the switchover stops them.
    """
    names = {node.address: node.name for node in environment.proxies}
    lasting = facts.of(DatabaseFacts).lasting
    return tuple(
        describe_client(item, names) for item in lasting if not (item.is_singleton and address_of(item) in consuming)
    )


def _why_out_of_service(facts: NodeFacts | Unreachable) -> str:
    """Return why a node cannot serve traffic, or an empty string. This is narrower than being unhealthy."""
    if isinstance(facts, Unreachable):
        return f"is unreachable ({facts.reason})"
    if facts.drained("web") is not None:
        return "is drained"
    page, haproxy = facts.of(WebFacts).direct, facts.of(GatewayFacts).haproxy
    if page.status != 200:
        return f"its health page returns {page.status or page.error or facts.of(WebFacts).error or 'no response'}"
    if haproxy not in ("active", "reloading"):
        return f"its HAProxy is {haproxy}"
    database = facts.of(DatabaseFacts)
    if database.cluster_status != "Primary" or not database.ready or database.state not in DATABASE_IN_SERVICE:
        return f"its database is {database.state or 'down'} (cluster status: {database.cluster_status or 'unknown'})"
    return ""


def _roles(environment: Environment, observation: Observation) -> dict[str, Roles]:
    holders = gateway_holders(observation.facts)
    present_writer = writer(observation.facts)
    primaries = {instance: redis_primary(observation.facts, instance) for instance in SWITCHOVER_ORDER}
    return {
        node.name: Roles(
            writer=present_writer == node.name,
            redis_primaries=tuple(instance for instance, name in primaries.items() if name == node.name),
            gateways=tuple(address for address, names in holders.items() if node.name in names),
            home=environment.gateways[node.node_id - 1] if environment.gateways else "",
            balanced=environment.balancer is not None,
        )
        for node in environment.nodes
    }


def _identity_mismatches(environment: Environment, name: str, facts: NodeFacts) -> list[str]:
    """Describe the cluster-wide settings that differ between the inventory and the node.

    A rollout cannot change them: the first node would return with an identity that its peers reject.
    """
    identity, node = facts.identity, environment.node(name)
    if identity.error is not None:
        return []
    settings = {
        "trivet_environment": (environment.name, identity.environment),
        "trivet_address": (node.address, identity.address),
        "trivet_node_id": (str(node.node_id), str(identity.node_id)),
        MODE.name: (environment.terms[MODE], identity.settings.get(MODE.name, MODE.default)),
        "trivet_gateway_addresses": (", ".join(environment.gateways), ", ".join(identity.gateways)),
    }
    settings |= differences(node.variables, identity.settings)
    return [
        f"{key} is {new!r} in the inventory and {old!r} on {name}" for key, (new, old) in settings.items() if new != old
    ]


def _machine_details(facts: NodeFacts) -> dict[str, Any]:
    versions = {
        "MariaDB": facts.of(DatabaseFacts).version,
        "HAProxy": facts.of(ProxiesFacts).version,
        "search": facts.of(SearchFacts).version,
        "kernel": facts.host.kernel,
    }
    return {
        "address": facts.address,
        "vcpus": facts.host.vcpus,
        "memory_mib": facts.host.memory_mib,
        "versions": {name: version for name, version in versions.items() if version},
    }
