# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect a stopped or hung HAProxy, keepalived or agent."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

from trivet.node.common.repair import LivenessCheck, Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View, hung, stopped
from trivet.node.health.config import KEEPALIVED_ALIVE, NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.facts import NodeFacts
from trivet.node.services.gateway.certificate import check_expiry
from trivet.node.services.gateway.collect import file_age
from trivet.node.services.gateway.facts import KEEPALIVED_TIMEOUT_SECONDS, GatewayFacts
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.specs import acme
from trivet.node.specs.gateway import CERTIFICATE_RENEWAL_DAYS

PROXY_HUNG_CHECKS = 2
"""HAProxy serves its admin socket and its clients in one loop, so all clients of its gateway address wait while it
hangs. No other node takes the address over, because keepalived still sees the port listening."""


def symptoms(view: View) -> Iterator[Symptom]:
    """Yield the problems that keep this node from serving its addresses, now or soon."""
    yield from _certificate(view)
    facts = view.own.of(GatewayFacts)
    if facts.handover or facts.forwards or facts.releases:
        return  # A switchover is in progress.
    yield from stopped(view, "gateway", ("haproxy", "keepalived", "trivet-agent"))
    proxy_error, serves = view.own.of(ProxiesFacts).error, lambda facts: facts.of(ProxiesFacts).error is None
    yield from hung(view, "gateway", ("haproxy",), proxy_error, serves, PROXY_HUNG_CHECKS)
    if view.config.gateways:
        yield from hung(view, "gateway", ("keepalived",), facts.keepalived_error, _can_take_addresses)


def _certificate(view: View) -> Iterator[Symptom]:
    """Yield a symptom for an expiring certificate. It is cluster-wide, because all nodes have the same one."""
    days, by_acme = view.config.terms[CERTIFICATE_RENEWAL_DAYS], view.config.terms[acme.ENABLED]
    if warning := check_expiry(view.own.of(ProxiesFacts).certificate, view.own.host.clock, days, by_acme=by_acme):
        yield Symptom(
            service="gateway",
            subject="certificate",
            problem="over" if warning.over else "ends",
            reason=warning.reason,
            looks=TRANSIENT_CHECKS,
            cluster_wide=True,
            next_command=warning.command.format(environment=view.config.label),
        )


def _can_take_addresses(facts: NodeFacts) -> bool:
    return facts.of(GatewayFacts).keepalived == "active" and facts.of(GatewayFacts).keepalived_error is None


def _liveness_checks(config: NodeConfig, _deadline: Deadline) -> Mapping[str, LivenessCheck]:
    if not config.gateways:
        return {}
    return {
        "liveness of keepalived": lambda: check_heartbeat("keepalived", KEEPALIVED_ALIVE, KEEPALIVED_TIMEOUT_SECONDS)
    }


def check_heartbeat(name: str, path: Path, seconds: float) -> tuple[str, ...]:
    age_seconds = file_age(path)
    return (name,) if age_seconds is not None and age_seconds > seconds else ()


REPAIR = Repair(symptoms=symptoms, pulse=_liveness_checks)
