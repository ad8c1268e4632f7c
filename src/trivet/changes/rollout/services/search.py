# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the search engine: avoid shard reallocation, and warm up before serving."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import DRAIN_EXPIRES_SECONDS, NodeContext, ServiceHooks, Upgrade
from trivet.errors import ChangeHalted, RemoteError
from trivet.node.services.search.command import SPREAD_SECONDS
from trivet.node.specs.search import ENGINE, VERSION

PLACED_SECONDS = 6.0


def keep_shards(on: NodeContext) -> None:
    """Disable replica allocation and flush the indices to disk."""
    owner_arguments = ("--owner", on.owner, "--expires", str(DRAIN_EXPIRES_SECONDS))
    on.agent("search", "allocation", "primaries", *owner_arguments, timeout=60)
    on.agent("search", "flush", timeout=120)


def spread(on: NodeContext) -> None:
    """Replicate indices whose only copy is on this node, such as those created since the drain. Halt on failure."""
    if not on.others:
        return
    try:
        response = on.agent("search", "spread", timeout=SPREAD_SECONDS + 30)
    except RemoteError as error:
        # An unresponsive engine has nothing to replicate, and restarting the node is how it gets repaired.
        on.tell(f"could not check for indices whose only copy is on this node: {error.message}")
        return
    if unreplicated := response["left"]:
        raise ChangeHalted(
            f"{on.node.name} has the only copy of {', '.join(unreplicated)}: searches would fail without it",
            on.status_command,
        )
    if response["indices"]:
        on.tell(f"replicated new indices to other nodes: {', '.join(response['indices'])}")


def warm(on: NodeContext) -> None:
    """Run warm-up searches while the engine is still drained, then enable shard allocation."""
    try:
        response = on.agent("search", "warm", timeout=30)
        first, last = response["first_ms"], response["last_ms"]
        on.tell(f"warmed up the search engine: first search {first:.0f} ms, last {last:.0f} ms")
    except RemoteError as error:
        # The health check that follows decides whether the engine is healthy.
        on.tell(f"warm-up failed, so the first searches will be slow: {error.message}")
    # Replicas of small indices are allocated within seconds, so waiting here saves a health check.
    on.agent("search", "allocation", "all", "--wait", str(PLACED_SECONDS), timeout=60)


def place_shards(on: NodeContext) -> None:
    on.agent("search", "allocation", "all", timeout=60)


def judge_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Warn of a version change, and refuse a local package that needs the old release's Java."""
    environment = upgrade.environment
    old, new = upgrade.before.opensearch, upgrade.after.opensearch
    if environment.terms[ENGINE] == "opensearch" and VERSION.name not in environment.variables and old != new:
        yield (
            f"OpenSearch changes from {old} to {new}, and older versions cannot read its data; "
            f"to keep the current version, set `{VERSION.name}: {old}` in the inventory"
        )
    local_package = environment.variables.get("search_repository_local_directory")
    if environment.terms[ENGINE] == "elasticsearch" and local_package and upgrade.before.java != upgrade.after.java:
        yield Refusal(
            f"Elasticsearch from packaging/search needs Java {upgrade.before.java}, but Debian {upgrade.after.version} "
            f"has {upgrade.after.java}",
            "use the vendor's package, which bundles Java: docs/how-to/set-up.md#search-packages",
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
