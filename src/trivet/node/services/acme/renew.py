# SPDX-License-Identifier: GPL-3.0-or-later
"""Orders a certificate when one is due, and has this node's HAProxy show the environment's."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import ssl
import tempfile
import time
from dataclasses import asdict, replace
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import known_keys
from trivet.node.services.acme.lego import Order, obtain
from trivet.node.services.acme.record import Record
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.specs.gateway import CERTIFICATE_FILE, TRUSTED_FILE


def renew(path: Path, order: Order, *, retry: bool, force: bool = False) -> Record:
    """The record, after an order if one was due. A node that finds another one ordering waits for its result.

    Args:
        path: where the record is kept.
        retry: do not wait for the hour after a failure.
        force: Order a certificate with a new key, although none is due.
    """
    with path.with_suffix(".lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        record, now = _read(path), time.time()
        if not (force or record.is_due(order.subject, now)):
            return replace(record, failure="")
        if not (retry or force or record.may_try(order.subject, now)):
            return record
        # Before the order: a node that dies in it, or cannot write, must not order over and over.
        record = replace(record, tried=now, tried_subject=order.subject, failure="the order was broken off")
        replace_file(path, json.dumps(asdict(record)), PRIVATE)
        try:
            begins, ends = _lifetime(pem := obtain(order))
            record = replace(record, pem=pem, subject=order.subject, begins=begins, ends=ends, failure="")
        except (AgentError, OSError) as problem:
            record = replace(record, failure=str(problem))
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


def show(pem: str, path: Path = CERTIFICATE_FILE.default) -> bool:
    """Have HAProxy show a certificate, without a reload; whether anything changed.

    The file is for its next start, and is written only when HAProxy has taken what is in it.

    Raises:
        AgentError: HAProxy does not run, or refuses it.
    """
    runtime = Runtime()
    leaf = ssl.PEM_cert_to_DER_cert("".join(pem.partition("-----END CERTIFICATE-----")[:2]))
    is_shown = hashlib.sha1(leaf, usedforsecurity=False).hexdigest().upper() in runtime.ask(f"show ssl cert {path}")
    if is_shown and path.exists() and path.read_text(encoding="utf-8") == pem:
        return False
    said = runtime.ask(f"set ssl cert {path} <<\n{pem}") + runtime.ask(f"commit ssl cert {path}")
    if "Success!" not in said:
        runtime.ask(f"abort ssl cert {path}")
        raise AgentError(f"HAProxy refuses the certificate: {' '.join(said.split())[:300]}")
    # The application asks for its own pages, and Debian may not know the authority.
    if TRUSTED_FILE.default.exists():
        replace_file(TRUSTED_FILE.default, ssl.DER_cert_to_PEM_cert(leaf), 0o644)
        run_command(["update-ca-certificates"], 120.0)
    # A converge reloads HAProxy if the file is newer than the process, which already has this certificate.
    modified = path.stat().st_mtime if path.exists() else 0.0
    replace_file(path, pem, PRIVATE)
    os.utime(path, (modified, modified))
    return True
