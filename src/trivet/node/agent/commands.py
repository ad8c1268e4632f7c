# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse and dispatch the commands of ``trivet-agent``."""

from __future__ import annotations

import argparse
import importlib
import json
from collections.abc import Sequence
from typing import Any

from trivet.node.health.config import NODE_FILE
from trivet.node.specs import deprecated

MODULES = {
    "serve": "agent.serve",
    "session": "agent.session",
    "collect": "agent.collect",
    "compile": "agent.compiled",
    "drift": "agent.drift",
    "drain": "agent.drain",
    "undrain": "agent.drain",
    "lease": "agent.lease",
    "units": "agent.units",
    "services": "agent.lifecycle",
    "sizing": "agent.sizing",
    "flags": "agent.flags",
    "journal": "agent.journal",
    "events": "agent.events",
    "announce": "agent.announce",
    "withdraw": "agent.announce",
    "pause": "agent.pause",
    "resume": "agent.pause",
    "heal": "agent.heal",
    "repair": "agent.actions",
    "proxy": "services.proxy.command",
    "gateway": "services.gateway.command",
    "dns": "services.dns.command",
    "acme": "services.acme.command",
    "database": "services.database.command",
    "redis": "services.redis.command",
    "search": "services.search.command",
    "solr": "services.solr.command",
    "rabbitmq": "services.rabbitmq.command",
    "files": "services.files.command",
    "web": "services.web.command",
    "cache": "services.cache.command",
    "edge": "services.edge.command",
    "guard": "agent.guard",
    "integrity": "agent.integrity",
    "release": "services.application.command",
    "cron": "services.application.cron.command",
    "housekeeping": "services.application.housekeeping",
    "application": "services.application.shell",
    "logs": "services.application.logs",
    "backup": "services.backup.command",
    "mail": "services.host.mail",
    "metrics": "services.metrics.command",
    "alert": "agent.alerts",
}
"""The module under ``trivet.node`` for each command. Only that one is imported: imports delay a switchover."""


def named(command: str) -> str:
    """Map a deprecated command name to the current one."""
    return deprecated.SERVICE_NAMES.get(command, command)


def build_parser(command: str | None = None) -> argparse.ArgumentParser:
    """Build the parser for one command, or for all if it is unknown. Each command sets ``run(args, config)``."""
    parser = argparse.ArgumentParser(
        prog="trivet-agent",
        description="Print one JSON object. Exit with 0 on success, or with 1 and {'error': …} on failure.",
    )
    subparsers = parser.add_subparsers(required=True)
    modules = [MODULES[command]] if command in MODULES else dict.fromkeys(MODULES.values())
    for name in modules:
        importlib.import_module(f"trivet.node.{name}").add_commands(subparsers)
    return parser


def dispatch(argv: Sequence[str]) -> tuple[int, dict[str, Any]]:
    """Run a command, and return its exit code and response. argparse exits on invalid arguments and ``--help``."""
    argv = [*map(named, argv[:1]), *argv[1:]]
    args = build_parser(next(iter(argv), None)).parse_args(argv)
    try:
        config = json.loads(NODE_FILE.read_text(encoding="utf-8"))
        response: dict[str, Any] = args.run(args, config)
    except (RuntimeError, OSError, ValueError) as error:
        # AgentError and GatewayError are RuntimeErrors. The other two come from this node's files and configuration.
        return 1, {"error": str(error)}
    return 0, response
