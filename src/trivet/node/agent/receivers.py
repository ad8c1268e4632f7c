# SPDX-License-Identifier: GPL-3.0-or-later
"""Format and deliver alerts for each kind of receiver."""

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

DESTINATION_KEYS = {"mail": "to", "slack": "url", "teams": "url", "webhook": "url", "command": "command"}
"""The key that holds the destination, for each receiver kind."""
DELIVERY_ERRORS = (OSError, ValueError, RuntimeError, subprocess.SubprocessError)

Alert = Mapping[str, Any]


@dataclass(frozen=True)
class Receiver:
    """One item of ``agent_alert_receivers``.

    Attributes:
        target: An e-mail address, a URL, or a command with its arguments.
        escalated_only: Send only incidents that need an operator, and their resolution.
    """

    kind: str
    target: tuple[str, ...]
    escalated_only: bool = False

    @property
    def name(self) -> str:
        """A name for messages. It omits the URL's path, which is a secret."""
        is_url = DESTINATION_KEYS[self.kind] == "url"
        return f"{self.kind} {urlsplit(self.target[0]).hostname if is_url else self.target[0]}"

    @classmethod
    def from_mapping(cls, data: Mapping[str, Any]) -> Receiver:
        """Parse an item that the role has validated. Raise ``ValueError`` if its kind or destination is missing."""
        kind = str(data.get("kind"))
        destination = data.get(DESTINATION_KEYS.get(kind, ""))
        if not destination:
            raise ValueError(f"an alert receiver must have a kind ({', '.join(DESTINATION_KEYS)}) and a destination")
        target = tuple(map(str, destination)) if kind == "command" else (str(destination),)
        return cls(kind, target, str(data.get("escalated_only")).lower() == "true")

    def send(self, alert: Alert) -> None:
        """Send an alert without retries. Raise one of :data:`DELIVERY_ERRORS` on failure."""
        if self.kind == "command":
            text = json.dumps(alert)
            subprocess.run(self.target, input=text, text=True, capture_output=True, timeout=SECONDS, check=True)
        elif self.kind == "mail":
            mail.send_mail(self.target[0], _format_mail(self.target[0], alert))
        else:
            formatter = {"slack": _format_slack, "teams": _format_teams}.get(self.kind)
            post_json(self.target[0], formatter(alert) if formatter else alert)


def _format_lines(alert: Alert) -> list[str]:
    """Return the alert as text: a headline, then the details."""
    state = "needs an operator" if alert["human_needed"] else alert["state"]
    lines = [f"{alert['environment']}: {alert['service']} {state}: {alert['reason']}", f"Reported by {alert['node']}."]
    return [*lines, *([f"Next: {alert['next_command']}"] if alert["next_command"] and state != "resolved" else [])]


def _format_slack(alert: Alert) -> dict[str, Any]:
    """Build a Slack message. Slack treats ``&``, ``<`` and ``>`` as markup even in plain text."""
    text = "\n".join(_format_lines(alert)).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return {"text": text, "mrkdwn": False}


def _format_teams(alert: Alert) -> dict[str, Any]:
    """Build an adaptive card for a Teams workflow. Unlike a TextBlock, a TextRun is not parsed as Markdown."""
    runs = [{"type": "TextRun", "text": line} for line in _format_lines(alert)]
    runs[0]["weight"] = "Bolder"
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [{"type": "RichTextBlock", "inlines": [run]} for run in runs],
    }
    attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": None, "content": card}
    return {"type": "message", "attachments": [attachment]}


def _format_mail(to: str, alert: Alert) -> str:
    # Imported lazily: the module is large, and alerts are rare.
    from email.message import EmailMessage

    lines = _format_lines(alert)
    message = EmailMessage()
    message["To"] = to
    message["Subject"] = " ".join(lines[0].split())[:200]
    message["Auto-Submitted"] = "auto-generated"
    message["Message-ID"] = f"<{os.urandom(12).hex()}@trivet.invalid>"
    message.set_content("\n".join([*lines, f"Incident: {alert['incident']}"]), cte="quoted-printable")
    return message.as_string()
