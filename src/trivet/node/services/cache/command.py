# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent cache`` commands for this node's Varnish and purge relay."""

from __future__ import annotations

import argparse
import asyncio
import json
import logging
import socket
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit, urlunsplit

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.http import OK, Response, exchange
from trivet.node.services.application import instance
from trivet.node.services.application.web import candidate_socket
from trivet.node.services.cache import keys
from trivet.node.services.cache.collect import collect
from trivet.node.services.cache.relay import Relay
from trivet.node.services.cache.settings import Settings
from trivet.node.services.cache.warm import Page, warm
from trivet.node.specs.cache import CANDIDATE_SOCKET, PORT, PURGE_PORT

PAGE_SECONDS = 60.0
CHECK_SECONDS = 5.0
WARM_SECONDS = 10.0
MIB = 1024 * 1024


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "cache", "manage the page cache")
    add_command(commands, "relay", run_relay, "run the relay that sends purges to every node")
    status = add_command(commands, "status", run_status, "show this node's Varnish statistics")
    add_seconds(status, "--wait", "time to wait for it to start", default=0.0)
    purge = add_command(commands, "purge", run_purge, "purge pages on all nodes")
    purge.add_argument("key", nargs="+", help=f"a tag, or {keys.ALL}")
    ahead = add_command(commands, "warm", run_warm, "cache a prepared instance's most requested pages", "instance")
    add_seconds(ahead, "--seconds", "time limit", default=WARM_SECONDS)
    look = add_command(commands, "look", run_look, "show a guest page's cache state on this node", "url")
    look.add_argument("--fetch", action="store_true", help="request the page as a guest")


def run_relay(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    asyncio.run(Relay(NodeConfig.from_mapping(config), Settings.load()).serve())
    return {}


def run_warm(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    target, link = instance.load(args.instance), CANDIDATE_SOCKET.default
    # The candidate's socket bypasses the servers that route a host to several applications.
    if target.sites or target.beside:
        return {"pages": 0}
    link.unlink(missing_ok=True)
    link.symlink_to(candidate_socket(target))
    try:
        return {"pages": asyncio.run(warm("127.0.0.1", Settings.load().warm_pages, target.name, args.seconds))}
    finally:
        link.unlink(missing_ok=True)


def run_status(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    for _ in attempts(args.wait, 0.2):
        facts = collect(node, Deadline(CHECK_SECONDS))
        if not (error := facts.error or facts.relay.error):
            break
    else:
        raise AgentError(error)
    counters = json.loads(run_command(["varnishstat", "-j"], 30.0).stdout)["counters"]
    count = {name.removeprefix("MAIN."): item["value"] for name, item in counters.items()}
    return {
        "keeps": facts.current and facts.release_purges,
        "objects": count["n_object"],
        # Varnish counts a purged page as a grace hit before the miss, and an uncacheable page as a miss every time.
        "hits": count["cache_hit"] - count["cache_hit_grace"],
        "misses": max(0, count["cache_miss"] - count["cache_hitmiss"]),
        "passes": count["s_pass"] + count["cache_hitmiss"],
        "evicted": count["n_lru_nuked"],
        "used_mib": round(count["SMA.pages.g_bytes"] / MIB),
        "memory_mib": round((count["SMA.pages.g_bytes"] + count["SMA.pages.g_space"]) / MIB),
        "purges": facts.purges,
        "uptime_seconds": count["uptime"],
    }


def run_purge(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Purge keys the way the application does. Return the nodes that confirmed the purge."""
    if invalid := [key for key in args.key if not keys.KEY.fullmatch(key)]:
        raise AgentError(f"{invalid[0]!r} is not a valid cache key")
    response = _request(("127.0.0.1", PURGE_PORT.default), "PURGE", "/", {"Host": "relay", "Keys": " ".join(args.key)})
    if response.status != OK:
        raise AgentError(f"no relay accepted the purge: status {response.status}")
    return dict(json.loads(response.body))


def run_look(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Look up a page as a peer Varnish would, without generating it. With ``--fetch``, request it as HAProxy would."""
    url = urlsplit(args.url)
    page = Page(url.scheme, url.netloc, urlunsplit(("", "", url.path or "/", url.query, "")))
    headers = {**page.headers, **({} if args.fetch else {"X-Trivet-Peer": "any"})}
    response_headers = _request(
        (NodeConfig.from_mapping(config).address, PORT.default), "GET", page.target, headers
    ).headers
    ttl = response_headers.get("x-trivet-left")
    return {
        "rule": response_headers.get("x-trivet-rule", ""),
        "left_seconds": None if ttl is None else float(ttl),
        "made": float(response_headers.get("x-trivet-made", 0)),
        "tags": keys.application_tags(response_headers.get("xkey", "")),
    }


def _request(address: tuple[str, int], method: str, target: str, headers: Mapping[str, str]) -> Response:
    with socket.create_connection(address, timeout=PAGE_SECONDS) as connection:
        return exchange(connection, method, target, headers)
