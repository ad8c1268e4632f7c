# SPDX-License-Identifier: GPL-3.0-or-later
"""The search engine in a node's turn: shards stay where they are, and its first searches are no customer's."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import DRAIN_EXPIRES_SECONDS, NodeContext, ServiceHooks, Upgrade
from trivet.errors import ChangeHalted, RemoteError
from trivet.node.services.search.command import SPREAD_SECONDS
from trivet.node.specs.search import ENGINE, VERSION

PLACED_SECONDS = 6.0


def keep_shards(on: NodeContext) -> None:
    """Have the cluster make no copies anew of what is away, and write down what is not yet on disk."""
    mine = ("--owner", on.owner, "--expires", str(DRAIN_EXPIRES_SECONDS))
    on.agent("search", "allocation", "primaries", *mine, timeout=60)
    on.agent("search", "flush", timeout=120)


def spread(on: NodeContext) -> None:
    """Have no index end with the node that was made since it is drained.

    Raises:
        ChangeHalted: one still would.
    """
    if not on.others:
        return
    try:
        answer = on.agent("search", "spread", timeout=SPREAD_SECONDS + 30)
    except RemoteError as error:
        # An engine that does not answer has nothing to hand over: its node is stopped to mend that.
        on.tell(f"whether an index has its only copy here is not known: {error.message}")
        return
    if left := answer["left"]:
        raise ChangeHalted(
            f"{on.node.name} has the only copy of {', '.join(left)}: searches would fail without it", on.status_command
        )
    if answer["indices"]:
        on.tell(f"new indices have a copy elsewhere by now: {', '.join(answer['indices'])}")


def warm(on: NodeContext) -> None:
    """Have the engine answer searches while no customer's reach it, and the cluster place its shards again."""
    try:
        answer = on.agent("search", "warm", timeout=30)
        first, last = answer["first_ms"], answer["last_ms"]
        on.tell(f"the search engine's first search took {first:.0f} ms, its last {last:.0f} ms")
    except RemoteError as error:
        # Whether it is healthy is what the gate looks at next.
        on.tell(f"the first searches will be slow: {error.message}")
    # The copies of small indices are placed within seconds; one look less.
    on.agent("search", "allocation", "all", "--wait", str(PLACED_SECONDS), timeout=60)


def place_shards(on: NodeContext) -> None:
    """Have the cluster place its shards again."""
    on.agent("search", "allocation", "all", timeout=60)


def judge_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Tell of another version; refuse one that runs on the Java of the old release alone: the vendor's has its own."""
    environment = upgrade.environment
    old, new = upgrade.before.opensearch, upgrade.after.opensearch
    if environment.terms[ENGINE] == "opensearch" and VERSION.name not in environment.variables and old != new:
        yield (
            f"OpenSearch {new} answers searches instead of {old}, and what it writes no older one reads; "
            f"`{VERSION.name}: {old}` in the inventory keeps that one"
        )
    packaged_here = environment.variables.get("search_repository_local_directory")
    if environment.terms[ENGINE] == "elasticsearch" and packaged_here and upgrade.before.java != upgrade.after.java:
        yield Refusal(
            f"Elasticsearch of packaging/search needs Java {upgrade.before.java}, and Debian {upgrade.after.version} "
            f"has {upgrade.after.java}",
            "take the vendor's package: docs/how-to/set-up.md#search-packages",
        )


HOOKS = ServiceHooks(
    drain=keep_shards,
    drained_in=("search",),
    before_stop=spread,
    warm=warm,
    used_in=("search",),
    undo=place_shards,
    judge_upgrade=judge_upgrade,
)
