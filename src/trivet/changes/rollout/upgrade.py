# SPDX-License-Identifier: GPL-3.0-or-later
"""Preconditions and warnings for a Debian upgrade. The checks for each service are in ``services``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import Upgrade
from trivet.changes.rollout.steps import SERVICE_HOOKS
from trivet.model import Environment
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.registry import SERVICES, enabled_services


def check_upgrade(
    environment: Environment, release: str, releases: Mapping[str, str], php_packages: frozenset[str] = frozenset()
) -> Iterator[Refusal | str]:
    """Yield the failed preconditions of a rolling upgrade as refusals, and warnings as strings.

    Args:
        releases: codename of each node's Debian release.
        php_packages: packages that the retained application releases need.
    """
    order = list(RELEASES)
    if newer := [name for name, current in releases.items() if order.index(current) > order.index(release)]:
        yield Refusal(f"{' and '.join(newer)} {'have' if len(newer) > 1 else 'has'} a newer Debian than {release}")
        return
    if environment.web_nodes:
        yield Refusal(
            f"web nodes cannot be upgraded in place: {' and '.join(node.name for node in environment.web_nodes)} "
            "would keep the old Debian release",
            f"trivet web scale-in {environment.label} --web {len(environment.web_nodes)}, "
            "and trivet web scale-out afterwards",
        )
    before = RELEASES[min(releases.values(), key=order.index, default=release)]
    absent = {*SERVICES} - {*enabled_services(environment.terms)}
    for service, hooks in SERVICE_HOOKS.items():
        if service not in absent:
            yield from hooks.judge_upgrade(Upgrade(environment, before, RELEASES[release], php_packages))
    yield "an upgrade cannot be rolled back: make sure that you have a verified backup"
