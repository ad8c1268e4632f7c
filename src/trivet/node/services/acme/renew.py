# SPDX-License-Identifier: GPL-3.0-or-later
"""Order a certificate when one is due, and install the shared certificate in this node's HAProxy."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import ssl
import tempfile
import time
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import known_keys
from trivet.node.services.acme.lego import Order, obtain
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.specs.gateway import CERTIFICATE_FILE, TRUSTED_FILE

RETRY_SECONDS = 3600
"""The minimum time between orders for the same domains. Authorities rate-limit both failures and certificates."""


@dataclass(frozen=True, kw_only=True)
class Record:
    """The latest certificate and the latest order attempt. Times are epoch seconds.

    Attributes:
        subject: The authority and domains of the certificate. ``tried_subject`` has those of the attempt.
        failure: The attempt's error. Empty on success.
    """

    pem: str = ""
    subject: str = ""
    begins: float = 0.0
    ends: float = 0.0
    tried: float = 0.0
    tried_subject: str = ""
    failure: str = ""

    def is_good(self, subject: str, now: float) -> bool:
        """Return whether nodes may install it. A restore can bring back an expired or foreign certificate."""
        return self.subject == subject and now < self.ends

    def is_due(self, subject: str, now: float) -> bool:
        """Return whether the subject has changed or at most a third of the lifetime is left."""
        return self.subject != subject or now >= self.ends - (self.ends - self.begins) / 3

    def may_try(self, subject: str, now: float) -> bool:
        """Return whether the retry delay since the last attempt has passed."""
        return self.tried_subject != subject or abs(now - self.tried) >= RETRY_SECONDS


def renew(path: Path, order: Order, *, retry: bool, force: bool = False) -> Record:
    """Order a certificate if one is due, and return the record. If another node is ordering, wait for its result.

    Args:
        path: The record's file.
        retry: Skip the one-hour delay after a failure.
        force: Order a certificate with a new key even if none is due.
    """
    with path.with_suffix(".lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        record, now = _read(path), time.time()
        if not (force or record.is_due(order.subject, now)):
            return replace(record, failure="")
        if not (retry or force or record.may_try(order.subject, now)):
            return record
        # Record the attempt first, so that a node that crashes or cannot write does not order repeatedly.
        record = replace(record, tried=now, tried_subject=order.subject, failure="the order was interrupted")
        replace_file(path, json.dumps(asdict(record)), PRIVATE)
        try:
            begins, ends = _lifetime(pem := obtain(order))
            record = replace(record, pem=pem, subject=order.subject, begins=begins, ends=ends, failure="")
        except (AgentError, OSError) as error:
            record = replace(record, failure=str(error))
        replace_file(path, json.dumps(asdict(record)), PRIVATE)
        return record


def _read(path: Path) -> Record:
    try:
        return Record(**known_keys(Record, json.loads(path.read_text(encoding="utf-8"))))
    except (FileNotFoundError, ValueError):
        return Record()


def _lifetime(pem: str) -> tuple[float, float]:
    with tempfile.NamedTemporaryFile("w", buffering=1) as file:
        file.write(pem)
        dates = run_command(["openssl", "x509", "-noout", "-dates", "-in", file.name], 30.0).stdout
    begins, ends = (ssl.cert_time_to_seconds(line.partition("=")[2]) for line in dates.splitlines())
    return begins, ends


def install_certificate(pem: str, path: Path = CERTIFICATE_FILE.default) -> bool:
    """Install a certificate in HAProxy without a reload, and return whether anything changed.

    The file is for HAProxy's next start, and is written only after HAProxy has accepted the certificate.

    Raises:
        AgentError: HAProxy is not running, or rejected the certificate.
    """
    runtime = Runtime()
    leaf = ssl.PEM_cert_to_DER_cert("".join(pem.partition("-----END CERTIFICATE-----")[:2]))
    is_installed = hashlib.sha1(leaf, usedforsecurity=False).hexdigest().upper() in runtime.ask(f"show ssl cert {path}")
    if is_installed and path.exists() and path.read_text(encoding="utf-8") == pem:
        return False
    response = runtime.ask(f"set ssl cert {path} <<\n{pem}") + runtime.ask(f"commit ssl cert {path}")
    if "Success!" not in response:
        runtime.ask(f"abort ssl cert {path}")
        raise AgentError(f"HAProxy rejected the certificate: {' '.join(response.split())[:300]}")
    # The application requests its own pages, and Debian may not trust the authority.
    if TRUSTED_FILE.default.exists():
        replace_file(TRUSTED_FILE.default, ssl.DER_cert_to_PEM_cert(leaf), 0o644)
        run_command(["update-ca-certificates"], 120.0)
    # A converge reloads HAProxy if the file is newer than the process, which already has this certificate.
    modified = path.stat().st_mtime if path.exists() else 0.0
    replace_file(path, pem, PRIVATE)
    os.utime(path, (modified, modified))
    return True
