# SPDX-License-Identifier: GPL-3.0-or-later
"""The router's ACME certificate: one wildcard for all branches, ordered and installed as on the nodes."""

from __future__ import annotations

import time
from dataclasses import dataclass, replace

from trivet.branches.router import FOLDER
from trivet.errors import InputError
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.acme.lego import Order
from trivet.node.services.acme.renew import install_certificate, renew
from trivet.node.specs.acme import SETTINGS_FILE

CERTIFICATE_FILE = FOLDER / "certificate.pem"
RECORD_FILE = FOLDER / "acme.json"
ACCOUNT_KEY_FILE = FOLDER / "account.key"
"""The grid machine has its own ACME account, because the environments that share it have different secrets."""
FAILURE_REPORTED_FILE = FOLDER / "failure-told"
"""Exists between the alert for a failure and the alert for its recovery."""


@dataclass(frozen=True, kw_only=True)
class Certificate:
    """The result of a certificate check.

    Attributes:
        ends: Expiry in epoch seconds; None until an order for these names has succeeded.
        changed: Whether a new certificate was installed.
        failure: Why the renewal failed; empty on success.
    """

    names: list[str]
    ends: float | None = None
    changed: bool = False
    failure: str = ""


def renew_certificate(*, retry: bool) -> Certificate:
    """Renew the certificate if it is due, and install it for the router. A failure keeps the previous one.

    Args:
        retry: Skip the one-hour delay after a failure.
    """
    if not (SETTINGS_FILE.default.exists() and FOLDER.is_dir()):
        raise InputError(
            "ACME is not enabled for branch environments on this machine", "set grid_acme: true, and converge"
        )
    order = Order.load()
    certificate = Certificate(names=order.domains)
    if not order.directory:
        return certificate
    try:
        record = renew(RECORD_FILE, replace(order, account_key=_account_key()), retry=retry)
        if record.is_good(order.subject, time.time()):
            changed = install_certificate(record.pem, CERTIFICATE_FILE)
            certificate = replace(certificate, ends=record.ends, changed=changed)
        return replace(certificate, failure=record.failure)
    except (AgentError, OSError) as error:
        return replace(certificate, failure=str(error))


def _account_key() -> str:
    if not ACCOUNT_KEY_FILE.exists():
        result = run_command(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"], 30.0)
        replace_file(ACCOUNT_KEY_FILE, result.stdout, PRIVATE)
    return ACCOUNT_KEY_FILE.read_text(encoding="utf-8")
