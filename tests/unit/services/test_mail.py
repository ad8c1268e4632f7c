# SPDX-License-Identifier: GPL-3.0-or-later
"""Sending a test message, and reading its delivery status from the Postfix log."""

from __future__ import annotations

import argparse
import subprocess
from pathlib import Path
from typing import Any

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.health.facts import HostFacts
from trivet.node.services.host import mail, mail_queue
from trivet.node.services.host.mail_queue import mail_problems

LOG = """connect to relay.test[127.0.0.9]:2600: Connection refused
D4500D810A: to=<a@example.com>, relay=none, delay=0.2, delays=0.1/0.1/0/0, dsn=4.4.1, status=deferred (connect to relay.test[127.0.0.9]:2600: Connection refused)
1D69FD806F: to=<b@example.com>, relay=relay.test[127.0.0.9]:2600, delay=0.4, delays=0.1/0.2/0.1/0, dsn=5.1.1, status=bounced (host relay.test[127.0.0.9] said: 550 5.1.1 no such person (in reply to RCPT TO command))
"""  # noqa: E501
TAKEN = """D4500D810A: to=<a@example.com>, relay=relay.test[127.0.0.9]:2600, delay=9.9, delays=9/0/0/0, dsn=2.0.0, status=sent (250 2.0.0 taken as R1)
"""  # noqa: E501


def test_uses_the_last_status_in_the_log() -> None:
    waits = mail.delivery_status("D4500D810A", LOG)
    assert waits is not None and (waits["state"], waits["relay"]) == ("waits", "")
    assert waits["said"].endswith("Connection refused")
    taken = {"state": "taken", "relay": "relay.test[127.0.0.9]:2600", "said": "250 2.0.0 taken as R1"}
    assert mail.delivery_status("D4500D810A", LOG + TAKEN) == taken
    refused = mail.delivery_status("1D69FD806F", LOG)
    assert refused is not None and refused["state"] == "refused"
    assert refused["said"].endswith("550 5.1.1 no such person (in reply to RCPT TO command)")
    assert mail.delivery_status("ABC", LOG) is None


def send_test_message(to: str = "you@example.com") -> dict[str, Any]:
    return mail.run_test(argparse.Namespace(to=to, wait=1.0), {"name": "shop-1"})


@pytest.fixture
def sendmail(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A fake sendmail program."""
    (tmp_path / "msmtprc").touch()
    monkeypatch.setattr(mail, "SETTINGS", tmp_path / "msmtprc")
    monkeypatch.setattr(mail, "SENDMAIL", str(tmp_path / "sendmail"))
    return tmp_path / "sendmail"


def write_script(program: Path, text: str) -> None:
    program.write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
    program.chmod(0o755)


def test_local_relay_reports_the_result_directly(sendmail: Path) -> None:
    write_script(sendmail, "cat >$0.said; echo '<-- 250 2.0.0 taken'; echo '<-- 221 bye'")
    assert send_test_message() == {"state": "taken", "relay": "", "said": "250 2.0.0 taken"}
    assert "To: you@example.com\nSubject: Test from shop-1\n" in Path(f"{sendmail}.said").read_text()


def test_reports_sendmail_errors(sendmail: Path) -> None:
    write_script(sendmail, "cat >/dev/null; echo 'sendmail: cannot connect to 127.0.0.1, port 25'; exit 68")
    with pytest.raises(AgentError, match="was rejected: sendmail: cannot connect"):
        send_test_message()


@pytest.mark.parametrize("to", ["", "you", "-oQ/tmp@example.com", "a@b, c@d", "a@b\nBcc: c@d"])
def test_accepts_only_a_single_address(sendmail: Path, to: str) -> None:
    with pytest.raises(AgentError, match="is not a valid e-mail address"):
        send_test_message(to)


def test_sends_nothing_without_a_relay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mail, "SETTINGS", tmp_path / "none")
    with pytest.raises(AgentError, match="no relay is configured"):
        send_test_message()


def test_waits_for_the_relay(sendmail: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_script(sendmail, "cat >/dev/null; echo '<-- 250 2.0.0 Ok: queued as D4500D810A'")
    logs = iter(["", LOG + TAKEN])
    asked_for: list[list[str]] = []

    def run(words: list[str], _seconds: float) -> subprocess.CompletedProcess[str]:
        asked_for.append(words)
        return subprocess.CompletedProcess(words, 0, next(logs), "")

    monkeypatch.setattr(mail, "run_command", run)
    assert send_test_message()["state"] == "taken"
    assert len(asked_for) == 2 and "--identifier=postfix/smtp" in asked_for[0]


def test_relay_timeout_leaves_the_message_queued(sendmail: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_script(sendmail, "cat >/dev/null; echo '<-- 250 2.0.0 Ok: queued as D4500D810A'")
    monkeypatch.setattr(mail, "run_command", lambda words, _seconds: subprocess.CompletedProcess(words, 0, "", ""))
    assert send_test_message() == {"state": "waits", "relay": "", "said": "the relay did not respond within 1 s"}


def test_counts_lost_messages_without_their_bounce_notices() -> None:
    notice = LOG.splitlines()[2].replace("1D69FD806F", "AAA")
    expired = "D4500D810A: from=<shop@example.com>, status=expired, returned to sender"
    log = f"{LOG}1D69FD806F: sender non-delivery notification: AAA\n{notice}\n{expired}\n{TAKEN}"
    assert mail_queue.lost_messages(log) == {"1D69FD806F", "D4500D810A"}


def test_bounced_and_long_delayed_mail_alerts() -> None:
    def problems(**facts: Any) -> list[tuple[str, bool]]:
        return [(item.kind, item.alerts) for item in mail_problems(HostFacts(clock=10000.0, **facts))]

    assert problems() == [] and problems(mail_bounced=2) == [("bounced", True)]
    assert problems(mail_waiting=1, mail_waiting_since=9000.0) == [("delayed", False)]
    assert problems(mail_waiting=1, mail_waiting_since=1000.0) == [("delayed", True)]
