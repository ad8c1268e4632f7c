# SPDX-License-Identifier: GPL-3.0-or-later
"""HAProxy, keepalived and the agent of a node that do not run, or do not answer."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

from trivet.node.common.repair import Question, Repair
from trivet.node.common.symptom import DISTURBED_LOOKS, Symptom, View, hung, stopped
from trivet.node.health.config import KEEPALIVED_ALIVE, NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.facts import NodeFacts
from trivet.node.services.gateway.certificate import ending
from trivet.node.services.gateway.collect import age
from trivet.node.services.gateway.facts import KEEPALIVED_SILENCE_SECONDS, GatewayFacts
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.specs import acme
from trivet.node.specs.gateway import CERTIFICATE_RENEWAL_DAYS

PROXY_HUNG_LOOKS = 2
"""One loop of HAProxy serves its admin socket and its clients: while it is silent everybody who asks its gateway
address waits, and nobody else takes the address, since keepalived sees that the port listens."""


def symptoms(view: View) -> Iterator[Symptom]:
    """What keeps this node from answering its addresses, or will."""
    yield from _certificate(view)
    facts = view.own.of(GatewayFacts)
    if facts.handover or facts.forwards or facts.releases:
        return  # An address is being handed over.
    yield from stopped(view, "gateway", ("haproxy", "keepalived", "trivet-agent"))
    silence, serves = view.own.of(ProxiesFacts).error, lambda facts: facts.of(ProxiesFacts).error is None
    yield from hung(view, "gateway", ("haproxy",), silence, serves, PROXY_HUNG_LOOKS)
    if view.config.gateways:
        yield from hung(view, "gateway", ("keepalived",), facts.keepalived_error, _takes_addresses)


def _certificate(view: View) -> Iterator[Symptom]:
    """One that ends: told by one node, since all have the same."""
    days, by_acme = view.config.terms[CERTIFICATE_RENEWAL_DAYS], view.config.terms[acme.ENABLED]
    if found := ending(view.own.of(ProxiesFacts).certificate, view.own.host.clock, days, by_acme=by_acme):
        yield Symptom(
            service="gateway",
            subject="certificate",
            problem="over" if found.over else "ends",
            reason=found.reason,
            looks=DISTURBED_LOOKS,
            cluster_wide=True,
            next_command=found.command.format(environment=view.config.label),
        )


def _takes_addresses(facts: NodeFacts) -> bool:
    return facts.of(GatewayFacts).keepalived == "active" and facts.of(GatewayFacts).keepalived_error is None


def _pulse(config: NodeConfig, _deadline: Deadline) -> Mapping[str, Question]:
    if not config.gateways:
        return {}
    return {"pulse of keepalived": lambda: silent_file("keepalived", KEEPALIVED_ALIVE, KEEPALIVED_SILENCE_SECONDS)}


def silent_file(name: str, path: Path, seconds: float) -> tuple[str, ...]:
    """The name, when nobody has touched the file for so long; one that never was there says nothing."""
    silence = age(path)
    return (name,) if silence is not None and silence > seconds else ()


REPAIR = Repair(symptoms=symptoms, pulse=_pulse)
