# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent metrics`` commands: run the recorder and query this machine's metrics."""

from __future__ import annotations

import argparse
import json
import logging
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.metrics import trace
from trivet.node.services.metrics.details import open_details
from trivet.node.services.metrics.settings import Settings
from trivet.node.services.metrics.store import Store
from trivet.node.services.metrics.summary import summarize
from trivet.node.services.metrics.transactions import REQUEST_ID
from trivet.node.specs.application import INSTANCES
from trivet.node.specs.metrics import DETAILS_FILE

Config = Mapping[str, Any]


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "metrics", "record and query metrics")
    add_command(commands, "record", run_record, "run the recorder")
    ready = add_command(commands, "ready", run_ready, "check that this node's metrics store responds")
    add_seconds(ready, "--wait", "time to wait for it to start", default=0.0)
    for period in (
        add_command(commands, "figures", run_figures, "show charts and routes of all machines, from this node's store"),
        add_command(
            commands, "details", run_details, "show this machine's slow statements and errors, or a route's details"
        ),
    ):
        period.add_argument("--seconds", type=int, default=3600)
        period.add_argument("--route", default="")
    query = add_command(commands, "query", run_query, "evaluate PromQL queries")
    query.add_argument("queries", metavar="JSON", help="object with the queries by name")
    request = add_command(commands, "request", run_request, "show this machine's records of a request", "id")
    request.add_argument("--logs", type=int, default=0, metavar="SECONDS", help="how far back to search the logs")
    statements = add_command(commands, "statements", run_statements, "show this node's slow statements in a time range")
    statements.add_argument("since", type=float, metavar="EPOCH")
    statements.add_argument("until", type=float, metavar="EPOCH")
    add_command(
        commands,
        "profile",
        lambda args, config: trace.profile_url(NodeConfig.from_mapping(config), args.url),
        "profile a page request as a guest",
        "url",
    )


def _store(config: Config) -> Store:
    return Store(str(config["address"]), Settings.load().password)


def run_record(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    # Imported here so that queries do not load every service's collectors.
    from trivet.node.services.metrics.recorder import Recorder

    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Recorder(NodeConfig.from_mapping(config), Settings.load()).run()


def run_ready(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    store, deadline = _store(config), time.monotonic() + args.wait
    while True:
        try:
            return {"ready": bool(store.values("vector(1)", time.time()))}
        except AgentError:
            if time.monotonic() >= deadline:
                raise
            time.sleep(0.2)


def run_figures(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    return summarize(_store(config), time.time(), args.seconds, args.route)


def run_query(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    store, now = _store(config), time.time()
    series = {
        name: [{"labels": labels, "value": value} for labels, value in store.values(query, now)]
        for name, query in json.loads(args.queries).items()
    }
    return {"series": series}


def run_details(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    Settings.load()
    now, link = time.time(), INSTANCES.default / "current"
    since = now - args.seconds
    with open_details(DETAILS_FILE.default) as details:
        return {
            "statements": details.statements(since, now),
            "errors": [] if args.route else details.errors(since),
            "requests": details.requests(args.route, since),
            "profile": details.profile("route", args.route, since),
            "deployed": link.lstat().st_mtime if link.is_symlink() else None,
        }


def run_statements(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    with open_details(DETAILS_FILE.default) as details:
        return {"statements": details.statements(args.since, args.until)}


def run_request(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    if not REQUEST_ID.fullmatch(args.id):
        raise AgentError(f"{args.id[:80]!r} is not a valid request ID")
    with open_details(DETAILS_FILE.default) as details:
        records = {"requests": details.request(args.id), "profile": details.profile("id", args.id, 0)}
    problems: list[str] = []
    lines = list(trace.log_lines(args.id, time.time() - args.logs, problems)) if args.logs else []
    return {**records, "lines": lines, "problems": problems}
