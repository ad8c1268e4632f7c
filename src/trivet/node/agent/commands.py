# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands of ``trivet-agent``: where each one lives, its arguments, and the answer to one of them."""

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
    "drain": "agent.drain",
    "undrain": "agent.drain",
    "lease": "agent.lease",
    "units": "agent.units",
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
"""Which module of ``trivet.node`` has a command. Only that one is loaded: a hand-over waits for every import."""


def named(command: str) -> str:
    """What a command is called today."""
    return deprecated.WORDS.get(command, command)


def build_parser(command: str | None = None) -> argparse.ArgumentParser:
    """The command line, of one command or (with an unknown one) of all; each sets ``run(args, config)``."""
    parser = argparse.ArgumentParser(
        prog="trivet-agent",
        description="One JSON answer on standard output; exit code 0, or 1 with {'error': …}.",
    )
    subparsers = parser.add_subparsers(required=True)
    wanted = [MODULES[command]] if command in MODULES else dict.fromkeys(MODULES.values())
    for name in wanted:
        importlib.import_module(f"trivet.node.{name}").add_commands(subparsers)
    return parser


def answer(words: Sequence[str]) -> tuple[int, dict[str, Any]]:
    """Run one command: its exit code, and what it says.

    Raises:
        SystemExit: the words are no command, or ask for help (:mod:`argparse`).
    """
    words = [*map(named, words[:1]), *words[1:]]
    args = build_parser(next(iter(words), None)).parse_args(words)
    try:
        config = json.loads(NODE_FILE.read_text(encoding="utf-8"))
        said: dict[str, Any] = args.run(args, config)
    except (RuntimeError, OSError, ValueError) as problem:
        # AgentError and GatewayError are RuntimeErrors; the other two tell of this node's files and configuration.
        return 1, {"error": str(problem)}
    return 0, said
