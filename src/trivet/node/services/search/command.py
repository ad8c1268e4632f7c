# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent search``: prepare an Elasticsearch or OpenSearch cluster for a node to stop and return."""

from __future__ import annotations

import argparse
import json
import socket
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.health.config import SEARCH_ALLOCATION, SEARCH_ALLOCATION_FLAG, NodeConfig
from trivet.node.health.facts import Flag
from trivet.node.health.http import OK, Response, exchange
from trivet.node.services.search.collect import parse_allocation
from trivet.node.specs.search import HTTP_PORT

REQUEST_TIMEOUT_SECONDS = 30.0
INDEX_ALLOCATION = "index.routing.allocation.enable"
TIMED_OUT = 408
"""Returned by the cluster health API when the requested state is not reached in time."""
CREATED = 201
BAD_REQUEST = 400
NOT_FOUND = 404
ALLOCATION_SECONDS = 3600.0
SPREAD_SECONDS = 60.0
WARM_INDEX = "trivet-warm"
"""A small hidden index that exists only during a warm-up. Every node gets a replica despite an allocation limit."""
WARM_COPY_SECONDS = 2.0
"""How long to wait for the local replica of the warm-up index."""
WARM_SEARCHES = 8
WARM_SECONDS = 2.0
"""No new warm-up search starts after this time."""
WARM_TIMEOUT_SECONDS = 3.0
"""Timeout of each warm-up request. A rollout continues if the warm-up fails."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "search", "manage the search cluster")
    allocation = add_command(commands, "allocation", run_allocation, "set which shards may be allocated")
    allocation.add_argument("which", choices=("all", "primaries"))
    allocation.add_argument("--owner", default="operator", help="owner to record for the limit")
    add_seconds(allocation, "--expires", "time until the limit expires", default=ALLOCATION_SECONDS)
    add_seconds(allocation, "--wait", "with all: time to wait for all shards", default=0.0)
    add_command(commands, "flush", run_flush, "flush all indices to disk")
    spread = add_command(commands, "spread", run_spread, "replicate indices that exist only on this node")
    add_seconds(spread, "--wait", "maximum time to wait", default=SPREAD_SECONDS)
    add_command(commands, "warm", run_warm, "warm up the local engine before it receives the shop's shards")


def run_allocation(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Set cluster-wide shard allocation. A limit has an owner, who can renew it, and an expiry time."""
    if args.which == "all":
        allow_all(config)
        return {"allocation": "all", "placed": wait_until_allocated(config, args.wait) if args.wait > 0 else None}
    if args.expires <= 0:
        raise AgentError("--expires must be a positive number of seconds")
    _, current = allocation(config)
    now = time.time()
    since = current.since if current and current.owner == args.owner and current.since else now
    flag = {"owner": args.owner, "since": since, "expires": now + args.expires}
    # Set both in one request, so that a limit never exists without its owner.
    persistent = {SEARCH_ALLOCATION: args.which, SEARCH_ALLOCATION_FLAG: json.dumps(flag)}
    request(config, "PUT", "/_cluster/settings", {"persistent": persistent})
    return {"allocation": args.which, **flag}


def allocation(config: Mapping[str, Any]) -> tuple[str, Flag | None]:
    return parse_allocation(request(config, "GET", "/_cluster/settings?flat_settings=true"))


def allow_all(config: Mapping[str, Any]) -> None:
    """Remove the allocation limit and its flag.

    Trivet never sets transient settings, but clears them too because they override persistent ones.
    """
    removed = {SEARCH_ALLOCATION: None, SEARCH_ALLOCATION_FLAG: None}
    request(config, "PUT", "/_cluster/settings", {"persistent": removed, "transient": {SEARCH_ALLOCATION: None}})


def wait_until_allocated(config: Mapping[str, Any], seconds: float, index: str = "") -> bool:
    """Wait until one index, or all, is green with no relocating shards. Return False on timeout.

    Relocation starts some time after allocation is enabled, so its absence alone proves nothing.
    """
    path = f"/_cluster/health/{index}" if index else "/_cluster/health"
    query = f"wait_for_status=green&wait_for_no_relocating_shards=true&timeout={seconds:.0f}s"
    try:
        return not request(config, "GET", f"{path}?{query}", extra_statuses=(TIMED_OUT,))["timed_out"]
    except AgentError:
        # The cluster is electing a manager or is overloaded. The next health check reports that.
        return False


def has_joined(node: NodeConfig) -> bool:
    """Return whether the local engine is in a cluster that has a manager."""
    try:
        server = (node.address, node.terms[HTTP_PORT])
        response = _exchange(server, "GET", "/_cluster/state/master_node?master_timeout=5s", None, 15)
        return response.status == OK and json.loads(response.body)["cluster_uuid"] != "_na_"
    except (OSError, ValueError):
        return False


def run_flush(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Flush all indices, so that a restarted node has less of the translog to replay."""
    shards = request(config, "POST", "/_flush").get("_shards", {})
    return {"shards": shards, "flushed": shards.get("failed", 0) == 0}


def run_spread(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Allocate replicas for indices that exist only on this node.

    An index created while allocation is limited gets its primary shards but no replicas.

    Returns:
        The affected indices, and those that still exist only on this node.
    """
    indices = unreplicated_local_indices(config)
    if not indices:
        return {"indices": [], "left": []}
    path = f"/{','.join(indices)}/_settings"
    # The index setting overrides the cluster setting.
    request(config, "PUT", path, {INDEX_ALLOCATION: "all"})
    try:
        wait_until_allocated(config, args.wait, ",".join(indices))
        return {"indices": indices, "left": unreplicated_local_indices(config)}
    finally:
        request(config, "PUT", path, {INDEX_ALLOCATION: None})


def unreplicated_local_indices(config: Mapping[str, Any]) -> list[str]:
    """List the indices with a shard that should have replicas but exists only on this node."""
    shards: Any = request(config, "GET", "/_cat/shards?format=json&h=index,shard,state,node")
    holders: dict[tuple[str, str], set[str]] = {}
    under_replicated = set()
    for shard in shards:
        key = (shard["index"], shard["shard"])
        if shard["state"] == "STARTED":
            holders.setdefault(key, set()).add(shard["node"])
        elif shard["state"] != "RELOCATING":
            under_replicated.add(key)
    return sorted({index for index, number in under_replicated if holders.get((index, number)) == {config["name"]}})


def run_warm(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Warm up the local engine with searches before it receives the shop's shards.

    A shard receives searches from all nodes as soon as it is allocated. The first search on a newly started JVM spends
    0.1 s or more loading and interpreting code, which a customer should not have to wait for.

    Returns:
        Whether the warm-up index was allocated in time, the number of searches, and the first and last latency.
    """
    # A killed run may have left the index behind.
    _remove_warm_index(config)
    try:
        _create_warm_index(config)
        allocated = wait_until_allocated(config, WARM_COPY_SECONDS, WARM_INDEX)
        node = NodeConfig.from_mapping(config)
        server = (node.address, node.terms[HTTP_PORT])
        milliseconds = [_time_search(server)]
        deadline = time.monotonic() + WARM_SECONDS
        while len(milliseconds) < WARM_SEARCHES and time.monotonic() < deadline:
            milliseconds.append(_time_search(server))
    finally:
        # A leftover index would count toward the cluster's health.
        _remove_warm_index(config)
    return {
        "placed": allocated,
        "searches": len(milliseconds),
        "first_ms": milliseconds[0],
        "last_ms": milliseconds[-1],
    }


def _create_warm_index(config: Mapping[str, Any]) -> None:
    index = {
        "hidden": True,
        "number_of_shards": 1,
        "auto_expand_replicas": "0-all",
        # The index setting overrides the cluster setting.
        "routing.allocation.enable": "all",
    }
    fields = {"name": {"type": "text"}, "kind": {"type": "keyword"}, "price": {"type": "double"}}
    definition = {"settings": {"index": index}, "mappings": {"properties": fields}}
    response = request(config, "PUT", f"/{WARM_INDEX}", definition, (BAD_REQUEST,), WARM_TIMEOUT_SECONDS)
    # After a timeout the request goes to another node, although the first may have created the index.
    if "error" in response and response["error"]["type"] != "resource_already_exists_exception":
        raise AgentError(f"cannot create the index {WARM_INDEX}: {response['error']['reason']}")
    for number, name in enumerate(("red wool scarf", "blue cotton shirt", "green linen shirt"), start=1):
        document = {"name": name, "kind": name.split()[-1], "price": 10.0 * number}
        path = f"/{WARM_INDEX}/_doc/{number}?refresh=true"
        request(config, "PUT", path, document, extra_statuses=(CREATED,), seconds=WARM_TIMEOUT_SECONDS)


def _remove_warm_index(config: Mapping[str, Any]) -> None:
    request(config, "DELETE", f"/{WARM_INDEX}", extra_statuses=(NOT_FOUND,), seconds=WARM_TIMEOUT_SECONDS)


def _time_search(server: tuple[str, int]) -> float:
    """Time one shop-like search (fuzzy text, a filter, aggregations and sorting) on one node."""
    text = {"multi_match": {"query": "bleu shirt", "fields": ["name^3"], "fuzziness": "AUTO", "prefix_length": 1}}
    prefix = {"match_phrase_prefix": {"name": {"query": "blue cotton sh"}}}
    search = {
        "size": 24,
        "query": {"bool": {"should": [text, prefix], "filter": [{"range": {"price": {"gte": 1}}}]}},
        "aggs": {"kinds": {"terms": {"field": "kind"}}, "prices": {"stats": {"field": "price"}}},
        "sort": ["_score", {"price": "desc"}],
    }
    started = time.monotonic()
    try:
        path = f"/{WARM_INDEX}/_search?preference=_local"
        response = _exchange(server, "POST", path, search, WARM_TIMEOUT_SECONDS)
    except (OSError, ValueError) as error:
        raise AgentError(f"{server[0]}: {error}") from error
    if response.status != OK:
        raise AgentError(
            f"search on {server[0]} failed: {response.status} {response.body[:300].decode(errors='replace')}"
        )
    return round((time.monotonic() - started) * 1000, 1)


def request(
    config: Mapping[str, Any],
    method: str,
    path: str,
    body: object = None,
    extra_statuses: tuple[int, ...] = (),
    seconds: float = REQUEST_TIMEOUT_SECONDS,
) -> dict[str, Any]:
    """Send a request to the local search node, falling back to the other nodes if it does not respond.

    Args:
        extra_statuses: HTTP statuses to accept in addition to 200.
        seconds: timeout for each node.

    Raises:
        AgentError: no node responds, or the response is an error.
    """
    node = NodeConfig.from_mapping(config)
    others = [member.address for member in node.members if member.address != node.address]
    errors = []
    for address in (node.address, *others):
        try:
            response = _exchange((address, node.terms[HTTP_PORT]), method, path, body, seconds)
        except (OSError, ValueError) as error:
            errors.append(f"{address}: {error}")
            continue
        if response.status not in (OK, *extra_statuses):
            raise AgentError(f"{method} {path}: {response.status} {response.body[:300].decode(errors='replace')}")
        result: dict[str, Any] = json.loads(response.body)
        return result
    raise AgentError(f"no search node is responding: {'; '.join(errors)}")


def _exchange(server: tuple[str, int], method: str, path: str, body: object, seconds: float) -> Response:
    """Send one request to one node. Raise OSError or ValueError on a timeout or an invalid response."""
    headers = {"Host": f"{server[0]}:{server[1]}", "Content-Type": "application/json"}
    content = json.dumps(body).encode() if body is not None else b""
    with socket.create_connection(server, seconds) as connection:
        return exchange(connection, method, path, headers, content)
