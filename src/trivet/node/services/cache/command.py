# SPDX-License-Identifier: GPL-3.0-or-later
"""``cache …``: this node's Varnish, and the relay of its purges."""

from __future__ import annotations

import argparse
import asyncio
import json
import logging
import socket
import time
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit, urlunsplit

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.http import OK, Response, exchange
from trivet.node.services.cache import keys
from trivet.node.services.cache.collect import collect
from trivet.node.services.cache.relay import Relay
from trivet.node.services.cache.settings import Settings
from trivet.node.services.cache.warm import Page
from trivet.node.specs.cache import PORT, PURGE_PORT

PAGE_SECONDS = 60.0
LOOK_SECONDS = 5.0
MIB = 1024 * 1024


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``cache …`` to the agent's command line."""
    commands = subparsers.add_parser("cache", help="the page cache").add_subparsers(required=True)
    commands.add_parser("relay", help="bring each purge to every node").set_defaults(run=run_relay)
    status = commands.add_parser("status", help="the figures of this node's Varnish")
    status.add_argument("--wait", type=float, default=0.0, metavar="SECONDS", help="at most so long for its start")
    status.set_defaults(run=run_status)
    purge = commands.add_parser("purge", help="purge pages on all nodes")
    purge.add_argument("key", nargs="+", help=f"a tag, or {keys.ALL}")
    purge.set_defaults(run=run_purge)
    look = commands.add_parser("look", help="what this node has of a guest's page")
    look.add_argument("url")
    look.add_argument("--fetch", action="store_true", help="ask for the page, as a guest does")
    look.set_defaults(run=run_look)


def run_relay(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Serve until systemd says stop."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    asyncio.run(Relay(NodeConfig.from_mapping(config), Settings.load()).serve())
    return {}


def run_status(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Counters since Varnish began.

    Raises:
        AgentError: Varnish or its relay does not answer.
    """
    node, end = NodeConfig.from_mapping(config), time.monotonic() + args.wait
    while error := (facts := collect(node, Deadline(LOOK_SECONDS))).error or facts.relay.error:
        if time.monotonic() >= end:
            raise AgentError(error)
        time.sleep(0.2)
    counters = json.loads(run_command(["varnishstat", "-j"], 30.0).stdout)["counters"]
    count = {name.removeprefix("MAIN."): item["value"] for name, item in counters.items()}
    return {
        "keeps": facts.current and facts.release_purges,
        "objects": count["n_object"],
        # A purged page is found before it is missed, and one that is never kept is missed each time.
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
    """Purge as the application does; the nodes that have done it.

    Raises:
        AgentError: a key is none, or no relay takes it.
    """
    if bad := [key for key in args.key if not keys.KEY.fullmatch(key)]:
        raise AgentError(f"{bad[0]!r} is no key of a page")
    answer = _ask(("127.0.0.1", PURGE_PORT.default), "PURGE", "/", {"Host": "relay", "Keys": " ".join(args.key)})
    if answer.status != OK:
        raise AgentError(f"no relay takes the purge: status {answer.status}")
    return dict(json.loads(answer.body))


def run_look(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Ask Varnish as another node's would, which has no page made; or as HAProxy would."""
    url = urlsplit(args.url)
    page = Page(url.scheme, url.netloc, urlunsplit(("", "", url.path or "/", url.query, "")))
    headers = {**page.headers, **({} if args.fetch else {"X-Trivet-Peer": "any"})}
    said = _ask((NodeConfig.from_mapping(config).address, PORT.default), "GET", page.target, headers).headers
    left = said.get("x-trivet-left")
    return {
        "rule": said.get("x-trivet-rule", ""),
        "left_seconds": None if left is None else float(left),
        "made": float(said.get("x-trivet-made", 0)),
        "tags": keys.tags_in(said.get("xkey", "")),
    }


def _ask(place: tuple[str, int], method: str, target: str, headers: Mapping[str, str]) -> Response:
    with socket.create_connection(place, timeout=PAGE_SECONDS) as connection:
        return exchange(connection, method, target, headers)
