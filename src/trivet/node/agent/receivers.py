# SPDX-License-Identifier: GPL-3.0-or-later
"""Who gets an alert, in which form, and by which way."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from trivet.node.common.post import SECONDS, post_json
from trivet.node.services.host import mail

KEYS = {"mail": "to", "slack": "url", "teams": "url", "webhook": "url", "command": "command"}
"""Of each kind, the key that says where an alert goes."""
FAILURES = (OSError, ValueError, RuntimeError, subprocess.SubprocessError)

Alert = Mapping[str, Any]


@dataclass(frozen=True)
class Receiver:
    """One item of ``agent_alert_receivers``.

    Attributes:
        target: an address, a URL, or a program with its arguments.
        escalated_only: it hears only of what needs a human, and of the end of that.
    """

    kind: str
    target: tuple[str, ...]
    escalated_only: bool = False

    @property
    def name(self) -> str:
        """For messages. The path of a URL is a secret."""
        return f"{self.kind} {urlsplit(self.target[0]).hostname if KEYS[self.kind] == 'url' else self.target[0]}"

    @classmethod
    def from_mapping(cls, data: Mapping[str, Any]) -> Receiver:
        """Read an item, which the role has checked.

        Raises:
            ValueError: it does not fit.
        """
        kind = str(data.get("kind"))
        given = data.get(KEYS.get(kind, ""))
        if not given:
            raise ValueError(f"a receiver of alerts needs one of the kinds {', '.join(KEYS)}, and its address")
        target = tuple(map(str, given)) if kind == "command" else (str(given),)
        return cls(kind, target, str(data.get("escalated_only")).lower() == "true")

    def send(self, alert: Alert) -> None:
        """Send an alert once. Raises one of :data:`FAILURES`."""
        if self.kind == "command":
            text = json.dumps(alert)
            subprocess.run(self.target, input=text, text=True, capture_output=True, timeout=SECONDS, check=True)
        elif self.kind == "mail":
            mail.hand_over(self.target[0], _mail(self.target[0], alert))
        else:
            form = {"slack": _slack, "teams": _teams}.get(self.kind)
            post_json(self.target[0], form(alert) if form else alert)


def _lines(alert: Alert) -> list[str]:
    """A headline, and what else a person needs."""
    state = "needs a human" if alert["human_needed"] else alert["state"]
    lines = [f"{alert['environment']}: {alert['service']} {state}: {alert['reason']}", f"Told by {alert['node']}."]
    return [*lines, *([f"Next: {alert['next_command']}"] if alert["next_command"] and state != "resolved" else [])]


def _slack(alert: Alert) -> dict[str, Any]:
    """Slack takes these three characters for markup even in plain text."""
    text = "\n".join(_lines(alert)).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return {"text": text, "mrkdwn": False}


def _teams(alert: Alert) -> dict[str, Any]:
    """An adaptive card, as a workflow takes it. A TextBlock would be read as Markdown; a TextRun is not."""
    runs = [{"type": "TextRun", "text": line} for line in _lines(alert)]
    runs[0]["weight"] = "Bolder"
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [{"type": "RichTextBlock", "inlines": [run]} for run in runs],
    }
    attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": None, "content": card}
    return {"type": "message", "attachments": [attachment]}


def _mail(to: str, alert: Alert) -> str:
    # Here, not above: it is large, and most of the time nothing is told.
    from email.message import EmailMessage

    lines = _lines(alert)
    message = EmailMessage()
    message["To"] = to
    message["Subject"] = " ".join(lines[0].split())[:200]
    message["Auto-Submitted"] = "auto-generated"
    message["Message-ID"] = f"<{os.urandom(12).hex()}@trivet.invalid>"
    message.set_content("\n".join([*lines, f"Incident: {alert['incident']}"]), cte="quoted-printable")
    return message.as_string()
