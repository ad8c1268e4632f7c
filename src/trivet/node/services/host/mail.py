# SPDX-License-Identifier: GPL-3.0-or-later
"""``mail test``: send a message the way the application does, and report its delivery status."""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError

SENDMAIL = "/usr/sbin/sendmail"
SETTINGS = Path("/etc/msmtprc")
"""Exists only if the inventory sets a relay. Its group is the application's."""
ADDRESS = re.compile(r"[^\s<>,@-][^\s<>,@]*@[^\s<>,@]+")
QUEUED = re.compile(r"^<-- 250 .* queued as (\w+)", re.MULTILINE)
STATES = {"sent": "taken", "deferred": "waits", "bounced": "refused"}
"""By the status in Postfix's log (postfix, ``smtp/smtp_trouble.c``)."""
SEND_SECONDS = 40.0
POLL_SECONDS = 0.5


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "mail", "test the application's outgoing mail")
    test = add_command(commands, "test", run_test, "send a test message and report its delivery status")
    test.add_argument("to", metavar="ADDRESS")
    add_seconds(test, "--wait", "time to wait for the relay", default=30.0)


def run_test(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    if not ADDRESS.fullmatch(args.to):
        raise AgentError(f"{args.to!r} is not a valid e-mail address")
    started, name = time.time(), config.get("name") or "this machine"
    transcript = send_mail(
        args.to, f"To: {args.to}\nSubject: Test from {name}\n\nThe shop can send mail from {name}.\n"
    )
    queued = QUEUED.search(transcript)
    if queued is None:
        # A relay on this machine accepted the message directly, with its last 250 reply.
        replies = re.findall(r"(?m)^<-- (250 .*)$", transcript)
        return {"state": "taken", "relay": "", "said": replies[-1] if replies else ""}
    while True:
        argv = ["journalctl", "--quiet", "--output=cat", "--identifier=postfix/smtp", f"--since=@{int(started)}"]
        if status := delivery_status(queued[1], run_command(argv, SEND_SECONDS).stdout):
            return status
        if time.time() - started > args.wait:
            return {"state": "waits", "relay": "", "said": f"the relay did not respond within {args.wait:.0f} s"}
        time.sleep(POLL_SECONDS)


def delivery_status(queue_id: str, log: str) -> dict[str, str] | None:
    """Return a message's delivery status from the log of Postfix's SMTP client, or None if it has none yet."""
    pattern = rf"^{queue_id}: to=.*?, relay=([^,]*), .*\bstatus=(\w+) \((.*)\)$"
    matches = re.findall(pattern, log, re.MULTILINE)
    if not matches:
        return None
    relay, status, reply = matches[-1]
    return {"state": STATES.get(status, status), "relay": "" if relay == "none" else relay, "said": reply}


def send_mail(to: str, message: str) -> str:
    """Send a message the way the application does, and return the SMTP transcript.

    Raises:
        AgentError: No relay is configured, or the local mail system rejected the message.
    """
    if not SETTINGS.is_file():
        raise AgentError("cannot send mail from this machine: no relay is configured")
    argv = [SENDMAIL, "-v", "-i", "--", to]
    environment = {**os.environ, "USER": SETTINGS.group(), "LC_ALL": "C"}
    try:
        result = subprocess.run(
            argv,
            input=message,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            env=environment,
            timeout=SEND_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise AgentError(f"cannot run sendmail: {error}") from error
    if result.returncode != 0:
        errors = [line for line in result.stdout.splitlines() if line.startswith(("sendmail:", "msmtp:"))]
        raise AgentError(f"the message was rejected: {(errors or ['no reason was given'])[0]}")
    return result.stdout
