# SPDX-License-Identifier: GPL-3.0-or-later
"""When alert rules fire, and what their receivers get."""

from __future__ import annotations

import email
import email.policy
import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from plugins.filter.receiver_problems import receiver_problems
from tests.unit.agent_views import config
from trivet.node.agent import alerts
from trivet.node.agent.alerts import build_alert, parse_alerts
from trivet.node.agent.repair import IncidentEvent, Notice
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import RepairAction, Symptom
from trivet.node.services.host import mail
from trivet.node.services.metrics import recorder
from trivet.node.services.metrics.alert_rules import ALERT_RULES, update_matches
from trivet.node.services.metrics.settings import Settings
from trivet.node.services.metrics.store import Store

ROOT = Path(__file__).resolve().parents[3]
RUDE = "<!channel> *a* & ü\r\nBcc: eve@example.com\n.\n"


def firing(*looks: bool | None) -> str:
    """Evaluate a one-minute rule every 30 s. Each value is a match, no match, or None during a change."""
    matches, told = (), ""
    for number, look in enumerate(looks):
        matches = update_matches(matches, None if look is None else {"workers": "busy"} if look else {}, number * 30)
        told += "F" if any(item.fires for item in matches) else "."
    return told


def test_rule_fires_after_its_duration_and_resolves_after_a_quiet_period() -> None:
    assert firing(True, True, False, True, True, True, False, True, False, False, False, False) == ".....FFFFFF."


def test_change_neither_starts_nor_resolves_an_alert() -> None:
    assert firing(True, True, None, True, True) == "....."
    assert firing(True, True, True, *[None] * 6, False, True) == "..FFFFFFFFF"


def test_role_lists_the_rules_that_can_be_muted() -> None:
    known = yaml.safe_load((ROOT / "roles/metrics/vars/main.yml").read_text())["__metrics_rules"]
    assert known == [rule.name for rule in ALERT_RULES]


class Hook(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.server.got.append((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
        self.send_response_only(self.server.answers.pop(0) if self.server.answers else 200)
        self.end_headers()


@pytest.fixture
def hook(monkeypatch: pytest.MonkeyPatch) -> Iterator[HTTPServer]:
    monkeypatch.setattr(alerts, "RETRY_DELAYS_SECONDS", (0, 0))
    with HTTPServer(("127.0.0.1", 0), Hook) as server:
        server.got, server.answers, server.url = [], [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def alert(
    news: IncidentEvent = IncidentEvent.NOTICED, remedy: RepairAction | None = None, attempts: int = 0
) -> dict[str, object]:
    symptom = Symptom(service="web", subject="a", problem="b", reason=RUDE, looks=1, remedy=remedy, next_command="go")
    return build_alert("shop", "n1", Notice(news, symptom, 0, attempts, alert=True))


def test_each_receiver_kind_gets_the_reason_as_text(hook: HTTPServer, monkeypatch: pytest.MonkeyPatch) -> None:
    mails = []
    monkeypatch.setattr(mail, "send_mail", lambda _to, message: mails.append(message))
    receivers = [{"kind": kind, "url": f"{hook.url}/{kind}"} for kind in ("slack", "teams", "webhook")]
    assert parse_alerts({"alert_receivers": [*receivers, {"kind": "mail", "to": "a@example.com"}]}).send(alert()) == []
    got = dict(hook.got)
    assert got["/webhook"] == alert()
    assert "needs an operator: &lt;!channel&gt; *a* &amp; ü" in got["/slack"]["text"] and not got["/slack"]["mrkdwn"]
    runs = [block["inlines"][0]["text"] for block in got["/teams"]["attachments"][0]["content"]["body"]]
    assert runs[0].endswith(RUDE) and runs[-1] == "Next: go"
    message = email.message_from_string(mails[0], policy=email.policy.default)
    assert message["Bcc"] is None and "& ü Bcc: eve" in message["Subject"] and "Next: go" in message.get_content()


def test_tries_a_receiver_three_times_without_revealing_its_secret(hook: HTTPServer) -> None:
    sender = parse_alerts({"alert_receivers": [{"kind": "slack", "url": f"{hook.url}/secret"}]})
    hook.answers += [503, 429]
    assert (sender.send(alert()), len(hook.got)) == ([], 3)
    hook.answers += [500] * 4
    assert (sender.send(alert()), len(hook.got)) == (["127.0.0.1 returned HTTP 500"], 6)


def test_paging_receiver_also_gets_the_resolution(hook: HTTPServer) -> None:
    sender = parse_alerts({"alert_receivers": [{"kind": "webhook", "url": hook.url, "escalated_only": True}]})
    start = RepairAction("start")
    for one in (alert(IncidentEvent.NOTICED, start), alert(IncidentEvent.RESOLVED, start, 1)):
        sender.send(one)
    assert hook.got == []
    for one in (
        alert(IncidentEvent.GAVE_UP, start, 5),
        alert(IncidentEvent.RESOLVED, start, 5),
        alert(),
        alert(IncidentEvent.RESOLVED),
    ):
        sender.send(one)
    assert [body["state"] for _, body in hook.got] == ["gave up", "resolved", "noticed", "resolved"]


@pytest.mark.parametrize(
    ("receivers", "problem"),
    [
        ({"kind": "slack"}, "must be a list"),
        (["https://secret.example"], "must be a list"),
        ([{"kind": "sms"}], "needs a kind"),
        ([{"kind": "slack", "url": "hooks.slack.com/secret"}], "needs a URL"),
        ([{"kind": "teams", "url": "https://a.example/secret\n"}], "needs a URL"),
        ([{"kind": "webhook", "url": "https://me:secret@a.example/"}], "needs a URL"),
        ([{"kind": "mail", "to": "a@example.com, b@example.com"}], "one e-mail address"),
        ([{"kind": "mail", "to": "a@example.com"}], "base_mail_relay_host is not set"),
        ([{"kind": "command", "command": "page secret"}], "a list of a program"),
        ([{"kind": "command", "command": ["page"], "only": "x"}], "unknown key only"),
        ([{"kind": "command", "command": ["page"], "escalated_only": "no"}], "true or false"),
    ],
)
def test_reports_an_invalid_receiver_without_its_url(receivers: object, problem: str) -> None:
    said = "; ".join(receiver_problems(receivers, ""))
    assert problem in said and "secret" not in said


def test_accepts_valid_receivers() -> None:
    receivers = [{"kind": "mail", "to": "o'n+c@a.example"}, {"kind": "teams", "url": "https://a.example:443/b?c=%2F&d"}]
    assert receiver_problems(receivers, "relay") == []


def test_reports_a_store_that_accepts_samples_but_fails_rule_queries(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def refuse(*_: object) -> None:
        raise AgentError("answers 422")

    monkeypatch.setattr(recorder, "Receiver", lambda _: SimpleNamespace(round=lambda review: ([], [])))
    monkeypatch.setattr(recorder, "read_samples", lambda _: [])
    monkeypatch.setattr(recorder, "STATE_FILE", SimpleNamespace(default=tmp_path / "state"))
    monkeypatch.setattr(Store, "send", lambda *_: None)
    made = recorder.Recorder(config(1), Settings(password="", workers=1, slow_seconds=1))

    def error(moment: int) -> str | None:
        made._round(moment, [])
        return json.loads((tmp_path / "state").read_text())["store_error"]

    monkeypatch.setattr(Store, "values", refuse)
    assert error(30) == error(45) == "cannot evaluate alert rules: answers 422"
    monkeypatch.setattr(Store, "values", lambda *_: [])
    assert error(60) is None
