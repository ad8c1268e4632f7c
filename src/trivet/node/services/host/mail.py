# SPDX-License-Identifier: GPL-3.0-or-later
"""``mail test``: one message from this machine, as the application sends it, and what became of it."""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError

SENDMAIL = "/usr/sbin/sendmail"
SETTINGS = Path("/etc/msmtprc")
"""There where the inventory names a relay; its group is the application's."""
ADDRESS = re.compile(r"[^\s<>,@-][^\s<>,@]*@[^\s<>,@]+")
QUEUED = re.compile(r"^<-- 250 .* queued as (\w+)", re.MULTILINE)
STATES = {"sent": "taken", "deferred": "waits", "bounced": "refused"}
"""By the word of Postfix's log (postfix, ``smtp/smtp_trouble.c``)."""
SEND_SECONDS = 40.0
POLL_SECONDS = 0.5


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``mail test`` to the agent's command line."""
    commands = subparsers.add_parser("mail", help="the application's messages").add_subparsers(required=True)
    test = commands.add_parser("test", help="send one message, and say what became of it")
    test.add_argument("to", metavar="ADDRESS")
    test.add_argument("--wait", type=float, default=30.0, metavar="SECONDS", help="for the relay's answer")
    test.set_defaults(run=run_test)


def run_test(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Send it.

    Raises:
        AgentError: no relay is named, or the machine does not take the message itself.
    """
    if not ADDRESS.fullmatch(args.to):
        raise AgentError(f"{args.to!r} is no e-mail address")
    began, name = time.time(), config.get("name") or "this machine"
    said = hand_over(args.to, f"To: {args.to}\nSubject: Test from {name}\n\nMessages of the shop leave {name}.\n")
    queued = QUEUED.search(said)
    if queued is None:
        # A relay on the machine itself has taken it.
        return {"state": "taken", "relay": "", "said": _last_answer(said)}
    while True:
        words = ["journalctl", "--quiet", "--output=cat", "--identifier=postfix/smtp", f"--since=@{int(began)}"]
        if found := fate(queued[1], run_command(words, SEND_SECONDS).stdout):
            return found
        if time.time() - began > args.wait:
            return {"state": "waits", "relay": "", "said": f"the relay has not answered within {args.wait:.0f} s"}
        time.sleep(POLL_SECONDS)


def fate(queue_id: str, log: str) -> dict[str, str] | None:
    """What became of a message; None while the log does not say.

    Args:
        log: lines of Postfix's client for SMTP.
    """
    pattern = rf"^{queue_id}: to=.*?, relay=([^,]*), .*\bstatus=(\w+) \((.*)\)$"
    found = re.findall(pattern, log, re.MULTILINE)
    if not found:
        return None
    relay, status, said = found[-1]
    return {"state": STATES.get(status, status), "relay": "" if relay == "none" else relay, "said": said}


def hand_over(to: str, message: str) -> str:
    """Send a message as the application does; what was said meanwhile.

    Raises:
        AgentError: no relay is named, or the machine does not take the message itself.
    """
    if not SETTINGS.is_file():
        raise AgentError("no message leaves this machine: it knows no relay")
    words = [SENDMAIL, "-v", "-i", "--", to]
    environment = {**os.environ, "USER": SETTINGS.group(), "LC_ALL": "C"}
    try:
        done = subprocess.run(
            words,
            input=message,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            env=environment,
            timeout=SEND_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as problem:
        raise AgentError(f"the message could not be handed over: {problem}") from problem
    if done.returncode != 0:
        complaints = [line for line in done.stdout.splitlines() if line.startswith(("sendmail:", "msmtp:"))]
        raise AgentError(f"the message was not taken: {(complaints or ['no reason was given'])[0]}")
    return done.stdout


def _last_answer(said: str) -> str:
    """The answer to the message itself: the last one is that to the farewell."""
    answers = re.findall(r"(?m)^<-- (250 .*)$", said)
    return answers[-1] if answers else ""
