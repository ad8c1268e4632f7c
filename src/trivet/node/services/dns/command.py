# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent dns``: run and inspect the DNS watcher, and publish ACME challenges."""

from __future__ import annotations

import argparse
import contextlib
import logging
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.dns import challenges
from trivet.node.services.dns.collect import collect
from trivet.node.services.dns.settings import Settings
from trivet.node.services.dns.watch import Watcher
from trivet.node.services.dns.wire import query_watcher
from trivet.node.specs.dns import GDNSD, SERVER_UNIT, WATCHER_UNIT

CHECK_SECONDS = 4.0
PROPAGATION_SECONDS = 15.0


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "dns", "manage DNS failover")
    add_command(commands, "watch", run_watch, "run the watcher, which removes dead addresses from DNS")
    status = add_command(commands, "status", run_status, "print the local watcher's report")
    add_seconds(status, "--wait", "time to wait for it to start", default=0.0)
    challenge = add_command(commands, "challenge", run_challenge, "publish an ACME challenge on every gdnsd")
    challenge.add_argument("verb", choices=("present", "cleanup"))
    challenge.add_argument("record")
    challenge.add_argument("proof")


def run_watch(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Run the watcher until systemd stops it."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Watcher(NodeConfig.from_mapping(config), Settings.load()).serve()
    return {}


def run_status(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Return the watcher's report. Fail if the watcher or gdnsd is down; a provider error is only reported."""
    node, settings = NodeConfig.from_mapping(config), Settings.load()
    for _ in attempts(args.wait, 0.2):
        facts = collect(node, Deadline(CHECK_SECONDS))
        if not (error := facts.error or facts.server.error):
            break
    else:
        raise AgentError(f"{error}; see journalctl -u {WATCHER_UNIT if facts.error else SERVER_UNIT}")
    return {
        "publisher": settings.publisher,
        "names": settings.names,
        "answers": facts.answers,
        "dead": facts.dead,
        "unheard": facts.unheard,
        "writes": bool(settings.publisher) and (facts.writes or settings.publisher == GDNSD),
        "written": facts.written,
        "failure": facts.failure,
    }


def run_challenge(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Handle a call from lego's ``exec`` provider, and return the nodes that serve the challenge."""
    node, settings = NodeConfig.from_mapping(config), Settings.load()
    if settings.publisher != GDNSD:
        raise AgentError(f"the nodes do not serve DNS; set dns_publisher to {GDNSD} or use another acme_dns_provider")
    name = challenges.challenge_name(args.record, args.proof, settings.zone)
    if args.verb == "cleanup":
        challenges.remove(args.proof)
        return {"nodes": []}
    challenges.store(name, args.proof)
    deadline = time.monotonic() + PROPAGATION_SECONDS
    while True:
        time.sleep(0.2)
        published = {}
        for member in node.members:
            # Skip unreachable nodes: their gateway addresses have moved to a node that responds.
            with contextlib.suppress(NoAnswer):
                published[member.name] = (
                    args.proof in query_watcher(member.address, settings.secret, Deadline(1.0)).proofs
                )
        if all(published.values()) or time.monotonic() >= deadline:
            break
    if not any(published.values()):
        raise AgentError(f"no gdnsd accepted the challenge; see journalctl -u {WATCHER_UNIT} -u {SERVER_UNIT}")
    return {"nodes": [member for member, is_published in published.items() if is_published]}
