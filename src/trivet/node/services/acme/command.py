# SPDX-License-Identifier: GPL-3.0-or-later
"""``acme renew``: what the timer of every node runs."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.acme.lego import Order
from trivet.node.services.acme.renew import renew, show
from trivet.node.services.application.releases import Store
from trivet.node.specs.acme import STATE_FILE


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``acme …`` to the agent's command line."""
    commands = subparsers.add_parser("acme", help="the certificate by ACME").add_subparsers(required=True)
    command = commands.add_parser("renew", help="order one if it is due, and show the newest")
    command.add_argument("--retry", action="store_true", help="do not wait for the hour after a failure")
    command.add_argument("--force", action="store_true", help="order one with a new key, although none is due")
    command.set_defaults(run=run_renew)


def run_renew(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """A failure is part of the answer: a failed unit would make the node unhealthy while its certificate lasts."""
    order, changed, failure = Order.load(), False, ""
    if order.directory:
        try:
            store = Store(NodeConfig.from_mapping(config))
            store.ready()
            record = renew(store.directory / "acme.json", order, retry=args.retry, force=args.force)
            failure = record.failure
            changed = record.is_good(order.subject, time.time()) and show(record.pem)
        except (AgentError, OSError) as problem:
            # As in a rotation. Only when it lasts is it told, by the age of the state.
            return {"changed": False, "failure": str(problem)}
    STATE_FILE.default.parent.mkdir(exist_ok=True)
    replace_file(STATE_FILE.default, json.dumps({"looked": time.time(), "failure": failure}))
    return {"changed": changed, "failure": failure}
