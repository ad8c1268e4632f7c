# SPDX-License-Identifier: GPL-3.0-or-later
"""Symptoms of a stopped or hung Varnish or relay. Edge and CDN problems only raise an alert."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair, UpServers
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.services.cache.facts import CacheFacts, describe_missing_edges
from trivet.node.specs.cache import BACKEND, ENABLED, RELAY_UNIT, VARNISH_UNIT


def symptoms(view: View) -> Iterator[Symptom]:
    if not view.config.terms[ENABLED]:
        return
    cache = view.own.of(CacheFacts)
    yield from stopped(view, "cache", (VARNISH_UNIT, RELAY_UNIT))
    for unit, error in ((VARNISH_UNIT, cache.error), (RELAY_UNIT, cache.relay.error)):
        # Restarting either is always safe: the web servers handle requests meanwhile.
        yield from hung(view, "cache", (unit,), error, lambda _facts: True)
    for subject, reason, cluster_wide in (
        ("cdn", cache.cdn_failure, False),
        ("edges", describe_missing_edges([cache]), True),
    ):
        if reason:
            yield Symptom(
                service="cache",
                subject=subject,
                problem="not purged",
                reason=reason,
                looks=TRANSIENT_CHECKS,
                cluster_wide=cluster_wide,
                next_command=f"trivet status {view.config.label}",
            )


def _unserved(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    return up.misses(config.name, BACKEND.name) + up.misses("own", "purge")


REPAIR = Repair(symptoms=symptoms, unserved=_unserved)
