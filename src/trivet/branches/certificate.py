# SPDX-License-Identifier: GPL-3.0-or-later
"""The router's certificate by ACME: one wildcard for all branches, ordered and shown as the nodes do theirs."""

from __future__ import annotations

import time
from dataclasses import dataclass, replace

from trivet.branches.router import FOLDER
from trivet.errors import InputError
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.acme.lego import Order
from trivet.node.services.acme.renew import renew, show
from trivet.node.specs.acme import SETTINGS_FILE

SHOWN = FOLDER / "certificate.pem"
RECORD = FOLDER / "acme.json"
ACCOUNT = FOLDER / "account.key"
"""The machine's own: the environments that share it have different secrets."""
TOLD = FOLDER / "failure-told"
"""Is there from the alert of a failure to that of its end."""


@dataclass(frozen=True, kw_only=True)
class Certificate:
    """How a look at it ended.

    Attributes:
        ends: epoch seconds; None while no order for these names has succeeded.
        changed: whether the router shows another one than before.
        failure: why it is not renewed; empty when nothing is wrong.
    """

    names: list[str]
    ends: float | None = None
    changed: bool = False
    failure: str = ""


def look_after(*, retry: bool) -> Certificate:
    """Order one if it is due, and have the router show the newest. After a failure it shows the former.

    Args:
        retry: do not wait for the hour after a failure.

    Raises:
        InputError: the machine orders none.
    """
    if not (SETTINGS_FILE.default.exists() and FOLDER.is_dir()):
        raise InputError("this machine orders no certificate for branches", "set grid_acme: true, and converge")
    order = Order.load()
    found = Certificate(names=order.domains)
    if not order.directory:
        return found
    try:
        record = renew(RECORD, replace(order, account_key=_account_key()), retry=retry)
        if not record.is_good(order.subject, time.time()):
            return replace(found, failure=record.failure)
        return replace(found, ends=record.ends, changed=show(record.pem, SHOWN), failure=record.failure)
    except (AgentError, OSError) as problem:
        return replace(found, failure=str(problem))


def _account_key() -> str:
    if not ACCOUNT.exists():
        made = run_command(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"], 30.0)
        replace_file(ACCOUNT, made.stdout, PRIVATE)
    return ACCOUNT.read_text(encoding="utf-8")
