# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.receiver_problems``: what is wrong with a list of receivers of alerts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

DOCUMENTATION = r"""
name: receiver_problems
short_description: What is wrong with receivers of alerts
version_added: 0.2.0
author: Trivet
description:
  - For checks of input. It repeats no address, since that of a webhook is a secret.
positional: relay
options:
  _input:
    description: The value of C(agent_alert_receivers).
    type: raw
    required: true
  relay:
    description: The mail relay of the nodes; empty for none.
    type: str
    required: true
"""

EXAMPLES = r"""
that: agent_alert_receivers | trivet.commerce.receiver_problems(base_mail_relay_host) == []
"""

RETURN = r"""
_value:
  description: A sentence for each problem.
  type: list
  elements: str
"""

_URL = (
    "url",
    r"https?://[A-Za-z0-9\[][A-Za-z0-9.:\[\]-]*([/?][!-~]*)?",
    "an address that begins with https:// or http://",
)
_TAKES = {
    "mail": ("to", r"[\w.!#$%&'*+/=?^`{|}~][\w.!#$%&'*+/=?^`{|}~-]*@[A-Za-z0-9.-]+", "one e-mail address"),
    "slack": _URL,
    "teams": _URL,
    "webhook": _URL,
    "command": ("command", "", "a list of a program and its arguments"),
}


def receiver_problems(receivers: object, relay: str) -> list[str]:
    """In their order."""
    if not isinstance(receivers, list) or not all(isinstance(item, Mapping) for item in receivers):
        return ["it takes a list, such as [{kind: mail, to: you@example.com}]"]
    return [f"number {at} {problem}" for at, item in enumerate(receivers, 1) for problem in _problems(item, relay)]


def _problems(item: Mapping[str, object], relay: str) -> Iterator[str]:
    if str(item.get("kind")) not in _TAKES:
        yield f"needs a kind: {', '.join(_TAKES)}"
        return
    key, pattern, takes = _TAKES[str(item["kind"])]
    value = item.get(key)
    fits = isinstance(value, str) and re.fullmatch(pattern, value, re.ASCII) if pattern else isinstance(value, list)
    if not (value and fits):
        yield f"needs as its {key} {takes}"
    if unknown := sorted(map(str, item.keys() - {"kind", key, "escalated_only"})):
        yield f"has the key {unknown[0]}; it takes kind, {key} and escalated_only"
    if not isinstance(item.get("escalated_only", False), bool):
        yield "takes true or false as escalated_only"
    if key == "to" and not relay:
        yield "sends mail, and base_mail_relay_host is not set"


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"receiver_problems": receiver_problems}
