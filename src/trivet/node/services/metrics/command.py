# SPDX-License-Identifier: GPL-3.0-or-later
"""``metrics …``: the recorder, and what this machine knows of the shop's speed."""

from __future__ import annotations

import argparse
import json
import logging
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.metrics import trace
from trivet.node.services.metrics.details import opened
from trivet.node.services.metrics.figures import figures
from trivet.node.services.metrics.settings import Settings
from trivet.node.services.metrics.store import Store
from trivet.node.services.metrics.transactions import REQUEST_ID
from trivet.node.specs.application import INSTANCES
from trivet.node.specs.metrics import DETAILS_FILE

Config = Mapping[str, Any]


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``metrics …`` to the agent's command line."""
    commands = subparsers.add_parser("metrics", help="how fast the shop is, and why").add_subparsers(required=True)
    commands.add_parser("record", help="record until systemd says stop").set_defaults(run=run_record)
    ready = commands.add_parser("ready", help="whether this node's store answers")
    ready.add_argument("--wait", type=float, default=0.0, metavar="SECONDS", help="at most so long for its start")
    ready.set_defaults(run=run_ready)
    for name, run, told in (
        ("figures", run_figures, "charts and routes of all machines, from this node's store"),
        ("details", run_details, "this machine's slow statements and errors; a route's slow requests and profile"),
    ):
        period = commands.add_parser(name, help=told)
        period.add_argument("--seconds", type=int, default=3600)
        period.add_argument("--route", default="")
        period.set_defaults(run=run)
    query = commands.add_parser("query", help="the values of queries in PromQL")
    query.add_argument("queries", metavar="JSON", help="an object: the queries by name")
    query.set_defaults(run=run_query)
    request = commands.add_parser("request", help="what this machine knows of one request")
    request.add_argument("id")
    request.add_argument("--logs", type=int, default=0, metavar="SECONDS", help="search the logs so far back")
    request.set_defaults(run=run_request)
    statements = commands.add_parser("statements", help="this node's slow statements between two moments")
    statements.add_argument("since", type=float, metavar="EPOCH")
    statements.add_argument("until", type=float, metavar="EPOCH")
    statements.set_defaults(run=run_statements)
    profile = commands.add_parser("profile", help="have a guest's page made with a profile")
    profile.add_argument("url")
    profile.set_defaults(run=lambda args, config: trace.profiled(NodeConfig.from_mapping(config), args.url))


def _store(config: Config) -> Store:
    return Store(str(config["address"]), Settings.load().password)


def run_record(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Record until systemd says stop."""
    # Here, not above: a question need not load the collectors of all services.
    from trivet.node.services.metrics.recorder import Recorder

    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Recorder(NodeConfig.from_mapping(config), Settings.load()).run()


def run_ready(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Ask until the store answers.

    Raises:
        AgentError: it does not.
    """
    store, end = _store(config), time.monotonic() + args.wait
    while True:
        try:
            return {"ready": bool(store.values("vector(1)", time.time()))}
        except AgentError:
            if time.monotonic() >= end:
                raise
            time.sleep(0.2)


def run_figures(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Charts and routes."""
    return figures(_store(config), time.time(), args.seconds, args.route)


def run_query(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """The series of each query, now."""
    store, now = _store(config), time.time()
    found = {name: store.values(query, now) for name, query in json.loads(args.queries).items()}
    return {"series": {name: [{"labels": a, "value": b} for a, b in series] for name, series in found.items()}}


def run_details(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    """Those of a period, and since when the release serves."""
    Settings.load()
    now, link = time.time(), INSTANCES.default / "current"
    since = now - args.seconds
    with opened(DETAILS_FILE.default) as details:
        return {
            "statements": details.statements(since, now),
            "errors": [] if args.route else details.errors(since),
            "requests": details.requests(args.route, since),
            "profile": details.profile("route", args.route, since),
            "deployed": link.lstat().st_mtime if link.is_symlink() else None,
        }


def run_statements(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    """Those that ran between two moments."""
    with opened(DETAILS_FILE.default) as details:
        return {"statements": details.statements(args.since, args.until)}


def run_request(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    """PHP's record of it, its profile, and its lines in the logs.

    Raises:
        AgentError: it is no id.
    """
    if not REQUEST_ID.fullmatch(args.id):
        raise AgentError(f"{args.id[:80]!r} is no id of a request")
    with opened(DETAILS_FILE.default) as details:
        found = {"requests": details.request(args.id), "profile": details.profile("id", args.id, 0)}
    problems: list[str] = []
    lines = list(trace.lines_of(args.id, time.time() - args.logs, problems)) if args.logs else []
    return {**found, "lines": lines, "problems": problems}
