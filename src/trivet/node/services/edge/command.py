# SPDX-License-Identifier: GPL-3.0-or-later
"""``edge …``: on an edge."""

from __future__ import annotations

import argparse
import asyncio
import logging
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.acme.renew import show
from trivet.node.services.cache import edges, wire
from trivet.node.services.edge.relay import EdgeRelay, ask_node


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``edge …`` to the agent's command line."""
    commands = subparsers.add_parser("edge", help="on an edge").add_subparsers(required=True)
    commands.add_parser("relay", help="follow the purges of the nodes").set_defaults(run=run_relay)
    certificate = commands.add_parser("certificate", help="show the certificate that the nodes show")
    certificate.add_argument("--wait", type=float, default=0.0, metavar="SECONDS", help="at most so long for a node")
    certificate.set_defaults(run=run_certificate)


def run_relay(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Serve until systemd says stop."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    asyncio.run(EdgeRelay(NodeConfig.from_mapping(config)).serve())
    return {}


def run_certificate(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Take it from the node that answers: the key then leaves that node by the link alone.

    Raises:
        AgentError: no node gives it, or HAProxy does not take it.
    """
    end = time.monotonic() + args.wait
    while True:
        try:
            pem = asyncio.run(ask_node("own", "CERTIFICATE", {"Proof": edges.proof()}))["pem"]
        except wire.FAILURES as problem:
            if time.monotonic() >= end:
                raise AgentError(
                    f"this edge gets no answer from the nodes ({problem!r}); "
                    "let it reach edge_origin_addresses by HTTPS, and see journalctl -u haproxy"
                ) from problem
            time.sleep(0.5)
        else:
            return {"changed": show(pem)}
