# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for the application: every node must run the environment's recorded instance."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, format_utc
from trivet.node.health.facts import NOT_COLLECTED, LeaseMode
from trivet.node.health.findings import Finding, State
from trivet.node.services.application.cron.problems import cron_problems
from trivet.node.services.application.facts import ApplicationFacts

SERVICE = "application"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Check each node's active release. Before the first deploy, the inventory's PHP-FPM pool serves requests."""
    for node, facts in cluster.machines():
        yield from _node_findings(cluster, node, facts.of(ApplicationFacts))
    yield from _cron_findings(cluster)


def _cron_findings(cluster: Cluster) -> Iterator[Finding]:
    """Report cron problems as notes, because the shop still works. Every node reads the same files."""
    facts = next((facts for _, facts in cluster.members() if facts.of(ApplicationFacts).crons), None)
    if facts is None:
        return
    environment = cluster.expectation.argument
    if (pause := facts.of(ApplicationFacts).cron_pause) is not None and pause.expires is not None:
        reason = f"crons are paused by {pause.owner} until {format_utc(pause.expires)}"
        yield Finding(SERVICE, None, State.HEALTHY, reason, f"trivet cron resume {environment}")
    for problem in cron_problems(facts):
        yield Finding(SERVICE, None, State.HEALTHY, problem.reason, f"trivet logs {environment} cron")


def _node_findings(cluster: Cluster, node: str, facts: ApplicationFacts) -> Iterator[Finding]:
    command = cluster.on(node, "trivet-agent release sync")
    if facts.error == NOT_COLLECTED:
        # Older agents do not report releases.
        command = f"trivet converge {cluster.expectation.argument}"
    if facts.error is not None or not facts.asked:
        reason = f"no response: {facts.error or 'the node did not report which release it should run'}"
        yield Finding(SERVICE, node, State.UNKNOWN, reason, command)
    elif facts.recorded is not None and facts.current != facts.recorded:
        reason = f"runs {facts.current or 'no release'}, expected {facts.recorded}"
        if (change := _describe_change(cluster)) is not None:
            yield Finding(SERVICE, node, State.BUSY, f"{reason}; {change}", None)
        else:
            yield Finding(SERVICE, node, State.BROKEN, reason, command)


def _describe_change(cluster: Cluster) -> str | None:
    votes = (facts.host.vote for _, facts in cluster.members() if facts.host.vote)
    vote = next((vote for vote in votes if vote.mode == LeaseMode.HANDS_OFF), None)
    return f"{vote.owner} holds the lease for: {vote.purpose}" if vote else None


RULES = Rules(findings)
