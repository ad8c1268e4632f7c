# SPDX-License-Identifier: GPL-3.0-or-later
"""Build a health report from the facts of all nodes. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.desired_state import DesiredState
from trivet.node.health.facts import ClusterFacts
from trivet.node.health.findings import HEALTHY_REASON, Finding, State, worst
from trivet.node.health.flaps import flapping, journal_unit
from trivet.node.services.parts import parts
from trivet.node.specs.registry import SERVICES, enabled_services, service_of_unit

RULES = parts("rules", Rules)


@dataclass(frozen=True)
class HealthReport:
    """Health of an environment, by service and node."""

    environment: str
    nodes: tuple[str, ...]
    unreachable: tuple[str, ...]
    findings: tuple[Finding, ...]
    """Problems and notes, ordered by service along the path of a request."""
    services: tuple[str, ...] = tuple(name for name in SERVICES if name != "guard")
    """The enabled services. The default is part of the Python API, and predates the guard."""
    age_seconds: float = 0.0
    """The age of the oldest facts. 0 if all were collected for this report."""

    @property
    def state(self) -> State:
        """The worst state of all findings."""
        return worst(finding.state for finding in self.findings)

    @property
    def exit_code(self) -> int:
        """0 healthy, 1 busy, 2 broken, 3 unknown."""
        return self.state.exit_code

    @property
    def problems(self) -> tuple[Finding, ...]:
        """The findings that are not healthy, worst first."""
        unhealthy = (finding for finding in self.findings if finding.state is not State.HEALTHY)
        return tuple(sorted(unhealthy, key=lambda finding: -finding.state.severity))

    @property
    def notes(self) -> tuple[Finding, ...]:
        """Informational findings, such as a pending restart."""
        return tuple(finding for finding in self.findings if finding.is_note)

    def of(self, service: str, node: str | None = None) -> State:
        """Return a service's state on one node, or in the whole environment if ``node`` is omitted.

        Every service on an unreachable node is broken.
        """
        if node is None:
            states = [self.of(service, name) for name in self.nodes]
            return worst([*states, *(item.state for item in self._about(service, None))])
        if node in self.unreachable:
            return State.BROKEN
        return worst(item.state for item in self._about(service, node))

    def _about(self, service: str, node: str | None) -> Iterator[Finding]:
        return (item for item in self.findings if item.service == service and item.node == node)

    def apart_from_drains(self) -> HealthReport:
        """Return a copy without the findings that only a drain flag causes."""
        return replace(self, findings=tuple(item for item in self.findings if not item.by_drain))

    def to_dict(self) -> dict[str, Any]:
        """Return the report as JSON data, which :meth:`from_dict` reads."""
        return {
            "environment": self.environment,
            "state": str(self.state),
            "exit_code": self.exit_code,
            "age_seconds": self.age_seconds,
            "services": {service: str(self.of(service)) for service in self.services},
            "nodes": {node: {service: str(self.of(service, node)) for service in self.services} for node in self.nodes},
            "unreachable": list(self.unreachable),
            "findings": [{**asdict(finding), "state": str(finding.state)} for finding in self.findings],
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> HealthReport:
        """Parse the output of :meth:`to_dict`. States are recomputed from the findings.

        Raises:
            KeyError, TypeError, ValueError: ``data`` is not a valid health report.
        """
        return cls(
            environment=str(data["environment"]),
            nodes=tuple(data["nodes"]),
            unreachable=tuple(data["unreachable"]),
            findings=tuple(Finding(**{**item, "state": State(item["state"])}) for item in data["findings"]),
            services=tuple(data["services"]),
            age_seconds=float(data.get("age_seconds", 0.0)),
        )


def assess(expectation: DesiredState, facts: ClusterFacts) -> HealthReport:
    """Assess an environment's health. An expected node that is missing from ``facts`` counts as unreachable."""
    cluster = Cluster(expectation, facts)
    services = enabled_services(expectation.terms)
    findings = tuple(dict.fromkeys(finding for service in services for finding in _assess_service(cluster, service)))
    return HealthReport(
        environment=expectation.environment,
        nodes=tuple(node.name for node in expectation.machines),
        unreachable=tuple(cluster.unreachable()),
        findings=findings,
        services=services,
        age_seconds=max((node.age_seconds for _, node in cluster.machines()), default=0.0),
    )


def _assess_service(cluster: Cluster, service: str) -> list[Finding]:
    """Return a service's findings, with at least one for every node that responded."""
    assessed = (*_flap_findings(cluster, service), *RULES[service].findings(cluster))
    findings = [*_drain_findings(cluster, service), *(_downgrade_if_drained(cluster, item) for item in assessed)]
    covered = {finding.node for finding in findings}
    healthy_nodes = (name for name, _ in cluster.machines() if name not in covered)
    return [*findings, *(Finding(service, name, State.HEALTHY, HEALTHY_REASON) for name in healthy_nodes)]


def _drain_findings(cluster: Cluster, service: str) -> Iterator[Finding]:
    for node, _ in cluster.machines():
        drain = cluster.drain(service, node)
        if drain is not None:
            reason, command = cluster.describe_flag(drain, "drained")
            yield Finding(service, node, State.BUSY, reason, command, by_drain=True)


def _flap_findings(cluster: Cluster, service: str) -> Iterator[Finding]:
    """Yield a finding for each unit in a restart loop, which a single check may see as active or starting."""
    for node, facts in cluster.machines():
        for unit, flap in flapping(facts.host).items():
            if service_of_unit(unit, cluster.terms) == service:
                command = cluster.logs(node, journal_unit(unit))
                yield Finding(service, node, State.BROKEN, f"{unit} {flap}", command)


def _downgrade_if_drained(cluster: Cluster, finding: Finding) -> Finding:
    """Downgrade broken to busy where the service is drained, because that is work in progress."""
    if finding.state is not State.BROKEN or finding.node is None:
        return finding
    drain = cluster.drain(finding.service, finding.node)
    if drain is None:
        return finding
    return replace(finding, state=State.BUSY, reason=f"{finding.reason} (drained by {drain.owner})", softened=True)
