# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent guard`` commands, on nodes and edges."""

from __future__ import annotations

import argparse
import contextlib
import json
import logging
import sys
import time
from dataclasses import asdict
from functools import partial

from trivet.node.agent import guard_sync
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.guard import machine, proxy, store, traffic
from trivet.node.services.guard.facts import MARKER_QUERY, parse_marker
from trivet.node.services.guard.request_log import RequestLog
from trivet.node.services.guard.rule_set import RuleSet, password_rule
from trivet.node.services.proxy.haproxy import Runtime


def add_commands(subparsers: Subparsers) -> None:
    add = partial(add_command, add_group(subparsers, "guard", "manage the rules that HAProxy applies to requests"))
    add("serve", run_serve, "expire rules, and fetch missed ones (daemon)")
    add("sync", run_sync, "fetch the newest rules and write the maps, before HAProxy starts")
    add("seed", run_seed, "require the password on standard input, if the rules were never changed")
    add("show", run_show, "show the rules and their counters")
    add("earlier", run_earlier, "show an earlier version of the rules").add_argument("version", type=int)
    add("admin-routes", run_admin_routes, "show the paths of the admin panel")
    put = add("put", run_put, "store and apply the rule set on standard input, if it is newer")
    put.add_argument("--first", action="store_true", help="do not replace another set of the same version")
    readers = (
        add("top", run_top, "count the logged requests by client, user agent, path and rule"),
        add("replay", run_replay, "count the logged requests that the rule set on standard input would refuse"),
        add("why", run_why, "find a refused request in the log", "id"),
    )
    for parser in readers:
        add_seconds(parser, "--seconds", "how far back to read")


def run_serve(_args: argparse.Namespace, config: Config) -> Response:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    guard_sync.serve(NodeConfig.from_mapping(config))
    return {}


def run_sync(_args: argparse.Namespace, config: Config) -> Response:
    # An edge reaches the nodes through the HAProxy that is about to start.
    if not guard_sync.is_edge(node := NodeConfig.from_mapping(config)):
        guard_sync.fetch(node)
    proxy.apply(None)
    return {"version": store.load().version}


def run_seed(_args: argparse.Namespace, config: Config) -> Response:
    guard_sync.fetch(node := NodeConfig.from_mapping(config))
    rules = (password_rule(sys.stdin.read().rstrip("\n")),)
    # A negative time loses against any version 1 that the unreachable nodes may have.
    changed = store.save(
        RuleSet(environment=node.environment, version=1, changed=-time.time(), rules=rules), is_first=True
    )
    proxy.apply(None)
    return {"changed": changed}


def run_show(_args: argparse.Namespace, config: Config) -> Response:
    """``applied`` is None while HAProxy is not running."""
    counts, marker = {}, ""
    with contextlib.suppress(AgentError):
        counts, marker = proxy.counts(Runtime(), int(config["id"])), parse_marker(Runtime().ask(MARKER_QUERY))
    return {
        "now": time.time(),
        "rules": store.load().to_dict(),
        "applied": int(marker.partition(":")[0]) if marker else None,
        "counts": {rule: asdict(item) for rule, item in counts.items()},
    }


def run_earlier(args: argparse.Namespace, _config: Config) -> Response:
    return {"rules": store.earlier(args.version).to_dict()}


def run_admin_routes(_args: argparse.Namespace, _config: Config) -> Response:
    machine.refresh_admin_routes()
    return {"routes": machine.describe().admin_routes}


def run_put(args: argparse.Namespace, _config: Config) -> Response:
    """If HAProxy does not take the rules, they are still stored, and ``problem`` says why."""
    stored = store.save(RuleSet.from_dict(json.load(sys.stdin)), is_first=args.first)
    try:
        proxy.apply(Runtime())
    except AgentError as error:
        return {"stored": stored, "problem": str(error)}
    return {"stored": stored, "problem": ""}


def run_top(args: argparse.Namespace, _config: Config) -> Response:
    return {"counts": traffic.summarize(log := RequestLog(args.seconds)), "seconds": log.seconds}


def run_replay(args: argparse.Namespace, _config: Config) -> Response:
    rules = RuleSet.from_dict(json.load(sys.stdin)).rules
    return {**traffic.replay(rules, log := RequestLog(args.seconds)), "seconds": log.seconds}


def run_why(args: argparse.Namespace, _config: Config) -> Response:
    log = RequestLog(args.seconds, args.id)
    return {"requests": [asdict(request) for request in log if request.id == args.id], "seconds": log.seconds}
