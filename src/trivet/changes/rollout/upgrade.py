# SPDX-License-Identifier: GPL-3.0-or-later
"""What stands against an upgrade to another release of Debian, and what an operator should know of it. Pure.

What the versions of a service allow beside each other is in its module of ``turns``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import Upgrade
from trivet.changes.rollout.steps import SERVICE_HOOKS
from trivet.model import Environment
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.registry import SERVICES, present


def judge_upgrade(
    environment: Environment, release: str, releases: Mapping[str, str], php_packages: frozenset[str] = frozenset()
) -> Iterator[Refusal | str]:
    """Why the nodes cannot go to a release one after the other; and notes, in words.

    Args:
        releases: the Debian that each node has, by its name.
        php_packages: those that the kept releases need.
    """
    order = list(RELEASES)
    if newer := [name for name, has in releases.items() if order.index(has) > order.index(release)]:
        yield Refusal(f"{' and '.join(newer)} {'have' if len(newer) > 1 else 'has'} a newer Debian than {release}")
        return
    if environment.web_nodes:
        yield Refusal(
            f"web nodes are made anew instead: {' and '.join(node.name for node in environment.web_nodes)} would keep "
            f"the old Debian",
            f"trivet web scale-in {environment.label} --web {len(environment.web_nodes)}, and trivet web scale-out afterwards",
        )
    before = RELEASES[min(releases.values(), key=order.index, default=release)]
    absent = {*SERVICES} - {*present(environment.terms)}
    for service, turn in SERVICE_HOOKS.items():
        if service not in absent:
            yield from turn.judge_upgrade(Upgrade(environment, before, RELEASES[release], php_packages))
    yield "a node that is upgraded stays so: have a backup that is proven"
