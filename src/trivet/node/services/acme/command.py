# SPDX-License-Identifier: GPL-3.0-or-later
"""``acme renew``, which a timer runs on every node."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group
from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.services.acme.lego import Order
from trivet.node.services.acme.renew import install_certificate, renew
from trivet.node.services.application.releases import Store
from trivet.node.specs.acme import STATE_FILE


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "acme", "manage the ACME certificate")
    command = add_command(commands, "renew", run_renew, "order a certificate if one is due, and install the newest")
    command.add_argument("--retry", action="store_true", help="skip the one-hour delay after a failure")
    command.add_argument("--force", action="store_true", help="order a certificate with a new key even if none is due")


def run_renew(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Return failures instead of raising: a failed unit would make a node with a valid certificate unhealthy."""
    order, changed, failure = Order.load(), False, ""
    if order.directory:
        try:
            store = Store.of(config)
            store.ready()
            record = renew(store.directory / "acme.json", order, retry=args.retry, force=args.force)
            failure = record.failure
            changed = record.is_good(order.subject, time.time()) and install_certificate(record.pem)
        except (AgentError, OSError) as error:
            # Expected during a rollout. A lasting failure is reported through the age of the state file.
            return {"changed": False, "failure": str(error)}
    STATE_FILE.default.parent.mkdir(exist_ok=True)
    replace_file(STATE_FILE.default, json.dumps({"looked": time.time(), "failure": failure}))
    return {"changed": changed, "failure": failure}
