# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the local search node's view of the cluster. Works for both Elasticsearch and OpenSearch."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from trivet.node.health.collector import Collect
from trivet.node.health.config import SEARCH_ALLOCATION, SEARCH_ALLOCATION_FLAG, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, http_get, unit_state
from trivet.node.health.facts import Flag
from trivet.node.health.flags import parse_flag
from trivet.node.services.search.facts import SearchFacts
from trivet.node.specs.search import ENGINE, HTTP_PORT


def collect(config: NodeConfig, deadline: Deadline) -> SearchFacts:
    unit = unit_state(f"{config.terms[ENGINE]}.service", deadline)
    try:
        root = _get(config, "/", deadline)
        # With local=true, the node responds even while it cannot find a cluster manager.
        health = _get(config, "/_cluster/health?local=true&level=indices", deadline)
        settings = _get(config, "/_cluster/settings?flat_settings=true&local=true", deadline)
        facts = parse(root, health, settings, unit)
        if _is_stuck(facts):
            with contextlib.suppress(NoAnswer):
                explanation = _get(config, "/_cluster/allocation/explain", deadline)
                return replace(facts, full_nodes=full_nodes_in(explanation), older_nodes=older_nodes_in(explanation))
        return facts
    except NoAnswer as error:
        return SearchFacts(error=str(error), down=isinstance(error, NotRunning), unit=unit)


def _is_stuck(facts: SearchFacts) -> bool:
    """Return whether shards are unassigned with no delayed allocation or initialization to explain it."""
    return facts.unassigned_shards > 0 and facts.nodes > 1 and not (facts.delayed_shards or facts.initializing_shards)


def full_nodes_in(explanation: Mapping[str, Any]) -> tuple[str, ...]:
    return tuple(
        sorted(node for node, deciders in _rejecting_deciders(explanation).items() if "disk_threshold" in deciders)
    )


def older_nodes_in(explanation: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the nodes that reject a replica only because they run an older version than its primary."""
    rejections = _rejecting_deciders(explanation)
    only_version = all(deciders and deciders <= {"node_version", "same_shard"} for deciders in rejections.values())
    if explanation.get("primary") is not False or not only_version:
        return ()
    return tuple(sorted(node for node, deciders in rejections.items() if "node_version" in deciders))


def _rejecting_deciders(explanation: Mapping[str, Any]) -> dict[str, set[str]]:
    return {
        str(node.get("node_name")): {
            str(decider.get("decider")) for decider in node.get("deciders", []) if decider.get("decision") == "NO"
        }
        for node in explanation.get("node_allocation_decisions", [])
    }


def _get(config: NodeConfig, path: str, deadline: Deadline) -> dict[str, Any]:
    response = http_get(config.address, config.terms[HTTP_PORT], path, deadline)
    if response.status != 200:
        raise NoAnswer(f"{path} returned HTTP {response.status}")
    try:
        data = json.loads(response.body)
    except ValueError as error:
        raise NoAnswer(f"{path} returned invalid JSON") from error
    if not isinstance(data, dict):
        raise NoAnswer(f"{path} did not return a JSON object")
    return data


def parse(root: Mapping[str, Any], health: Mapping[str, Any], settings: Mapping[str, Any], unit: str) -> SearchFacts:
    allocation, flag = parse_allocation(settings)
    return SearchFacts(
        unit=unit,
        status=str(health.get("status", "")),
        single_copies=tuple(
            name
            for name, index in sorted(health.get("indices", {}).items())
            if index.get("number_of_replicas") == 0 and not name.startswith(".")
        ),
        cluster_uuid=str(root.get("cluster_uuid", "")),
        node_name=str(root.get("name", "")),
        version=str(root.get("version", {}).get("number", "")),
        nodes=int(health.get("number_of_nodes", 0)),
        initializing_shards=int(health.get("initializing_shards", 0)),
        relocating_shards=int(health.get("relocating_shards", 0)),
        unassigned_shards=int(health.get("unassigned_shards", 0)),
        delayed_shards=int(health.get("delayed_unassigned_shards", 0)),
        pending_tasks=int(health.get("number_of_pending_tasks", 0)),
        allocation=allocation,
        allocation_flag=flag,
    )


def parse_allocation(settings: Mapping[str, Any]) -> tuple[str, Flag | None]:
    """Return the shard allocation setting and the flag of its owner, from the cluster's flat settings."""
    layers = [settings.get(layer, {}) for layer in ("transient", "persistent")]
    allocation = next((str(layer[SEARCH_ALLOCATION]) for layer in layers if layer.get(SEARCH_ALLOCATION)), "all")
    text = layers[-1].get(SEARCH_ALLOCATION_FLAG)
    if allocation == "all" or not text:
        return allocation, None
    try:
        return allocation, parse_flag(json.loads(text))
    except ValueError:
        return allocation, None


COLLECT = Collect(facts=SearchFacts, full=collect, members_only=True)
