# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the search engine: avoid shard reallocation, and warm up before serving."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import DRAIN_EXPIRES_SECONDS, NodeContext, ServiceHooks, Upgrade
from trivet.errors import ChangeHalted
from trivet.node.services.search.command import SPREAD_SECONDS
from trivet.node.specs.search import ENGINE, VERSION

ALLOCATION_WAIT_SECONDS = 6.0


def pause_allocation(context: NodeContext) -> None:
    """Disable replica allocation and flush the indices to disk."""
    owner_arguments = ("--owner", context.owner, "--expires", str(DRAIN_EXPIRES_SECONDS))
    context.agent("search", "allocation", "primaries", *owner_arguments, timeout=60)
    context.agent("search", "flush", timeout=120)


def replicate_indices(context: NodeContext) -> None:
    """Replicate indices whose only copy is on this node, such as those created since the drain. Halt on failure."""
    if not context.others:
        return
    # An unresponsive engine has nothing to replicate, and restarting the node is how it gets repaired.
    failure = "could not check for indices whose only copy is on this node"
    if not (response := context.try_agent(failure, "search", "spread", timeout=SPREAD_SECONDS + 30)):
        return
    if unreplicated := response["left"]:
        raise ChangeHalted(
            f"{context.node.name} has the only copy of {', '.join(unreplicated)}: searches would fail without it",
            context.status_command,
        )
    if response["indices"]:
        context.tell(f"replicated new indices to other nodes: {', '.join(response['indices'])}")


def warm_up(context: NodeContext) -> None:
    """Run warm-up searches while the engine is still drained, then enable shard allocation."""
    # The health check that follows decides whether the engine is healthy.
    if response := context.try_agent(
        "warm-up failed, so the first searches will be slow", "search", "warm", timeout=30
    ):
        first, last = response["first_ms"], response["last_ms"]
        context.tell(f"warmed up the search engine: first search {first:.0f} ms, last {last:.0f} ms")
    # Replicas of small indices are allocated within seconds, so waiting here saves a health check.
    context.agent("search", "allocation", "all", "--wait", str(ALLOCATION_WAIT_SECONDS), timeout=60)


def resume_allocation(context: NodeContext) -> None:
    context.agent("search", "allocation", "all", timeout=60)


def check_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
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
    drain=pause_allocation,
    drained_in=("search",),
    before_stop=replicate_indices,
    warm=warm_up,
    used_in=("search",),
    undo=resume_allocation,
    judge_upgrade=check_upgrade,
)
