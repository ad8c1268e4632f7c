# SPDX-License-Identifier: GPL-3.0-or-later
"""``dns …``: the watcher of this node, what it knows, and challenges of ACME."""

from __future__ import annotations

import argparse
import contextlib
import logging
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.dns import challenges
from trivet.node.services.dns.collect import collect
from trivet.node.services.dns.settings import Settings
from trivet.node.services.dns.watch import Watcher
from trivet.node.services.dns.wire import ask_watcher
from trivet.node.specs.dns import GDNSD, SERVER_UNIT, WATCHER_UNIT

LOOK_SECONDS = 4.0
SPREAD_SECONDS = 15.0


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``dns …`` to the agent's command line."""
    commands = subparsers.add_parser("dns", help="the addresses of the shop's names").add_subparsers(required=True)
    commands.add_parser("watch", help="keep dead addresses out of the answers").set_defaults(run=run_watch)
    status = commands.add_parser("status", help="what this node's watcher knows")
    status.add_argument("--wait", type=float, default=0.0, metavar="SECONDS", help="at most so long for its start")
    status.set_defaults(run=run_status)
    challenge = commands.add_parser("challenge", help="have every gdnsd answer a challenge of ACME")
    challenge.add_argument("verb", choices=("present", "cleanup"))
    challenge.add_argument("record")
    challenge.add_argument("proof")
    challenge.set_defaults(run=run_challenge)


def run_watch(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Serve until systemd says stop."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Watcher(NodeConfig.from_mapping(config), Settings.load()).serve()
    return {}


def run_status(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """The report. A provider that refuses is part of it, and no failure of this node.

    Raises:
        AgentError: the watcher or gdnsd does not answer.
    """
    node, settings, end = NodeConfig.from_mapping(config), Settings.load(), time.monotonic() + args.wait
    while error := (said := collect(node, Deadline(LOOK_SECONDS))).error or said.server.error:
        if time.monotonic() >= end:
            raise AgentError(f"{error}; see journalctl -u {WATCHER_UNIT if said.error else SERVER_UNIT}")
        time.sleep(0.2)
    return {
        "publisher": settings.publisher,
        "names": settings.names,
        "answers": said.answers,
        "dead": said.dead,
        "unheard": said.unheard,
        "writes": bool(settings.publisher) and (said.writes or settings.publisher == GDNSD),
        "written": said.written,
        "failure": said.failure,
    }


def run_challenge(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """As lego's provider ``exec`` calls it; the nodes whose gdnsd has it.

    Raises:
        AgentError: it is not for this zone, or no gdnsd takes it.
    """
    node, settings = NodeConfig.from_mapping(config), Settings.load()
    if settings.publisher != GDNSD:
        raise AgentError(f"the nodes serve no zone: set dns_publisher to {GDNSD}, or take another acme_dns_provider")
    name = challenges.name_of(args.record, args.proof, settings.zone)
    if args.verb == "cleanup":
        challenges.take_back(args.proof)
        return {"nodes": []}
    challenges.put(name, args.proof)
    end = time.monotonic() + SPREAD_SECONDS
    while True:
        time.sleep(0.2)
        has = {}
        for member in node.members:
            # The gateway address of a node that is away is with one that answers.
            with contextlib.suppress(NoAnswer):
                has[member.name] = args.proof in ask_watcher(member.address, settings.secret, Deadline(1.0)).proofs
        if all(has.values()) or time.monotonic() >= end:
            break
    if not any(has.values()):
        raise AgentError(f"no gdnsd takes the challenge; see journalctl -u {WATCHER_UNIT} -u {SERVER_UNIT}")
    return {"nodes": [member for member, shown in has.items() if shown]}
