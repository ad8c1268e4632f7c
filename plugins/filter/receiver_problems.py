# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that validates a list of alert receivers."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

DOCUMENTATION = r"""
name: receiver_problems
short_description: List the problems of alert receivers
version_added: 0.3.0
author: Trivet
description:
  - Used to validate input. The messages never include an address, because webhook URLs are secrets.
positional: relay
options:
  _input:
    description: The value of C(agent_alert_receivers).
    type: raw
    required: true
  relay:
    description: The nodes' mail relay, or an empty string.
    type: str
    required: true
"""

EXAMPLES = r"""
that: agent_alert_receivers | trivet.commerce.receiver_problems(base_mail_relay_host) == []
"""

RETURN = r"""
_value:
  description: One message per problem.
  type: list
  elements: str
"""

_URL = (
    "url",
    r"https?://[A-Za-z0-9\[][A-Za-z0-9.:\[\]-]*([/?][!-~]*)?",
    "a URL that starts with https:// or http://",
)
_TARGET_BY_KIND = {
    "mail": ("to", r"[\w.!#$%&'*+/=?^`{|}~][\w.!#$%&'*+/=?^`{|}~-]*@[A-Za-z0-9.-]+", "one e-mail address"),
    "slack": _URL,
    "teams": _URL,
    "webhook": _URL,
    "command": ("command", "", "a list of a program and its arguments"),
}


def receiver_problems(receivers: object, relay: str) -> list[str]:
    """Return one message per problem, in the order of the receivers."""
    if not isinstance(receivers, list) or not all(isinstance(item, Mapping) for item in receivers):
        return ["must be a list, such as [{kind: mail, to: you@example.com}]"]
    return [
        f"receiver {position} {problem}"
        for position, item in enumerate(receivers, 1)
        for problem in _problems(item, relay)
    ]


def _problems(item: Mapping[str, object], relay: str) -> Iterator[str]:
    if str(item.get("kind")) not in _TARGET_BY_KIND:
        yield f"needs a kind: {', '.join(_TARGET_BY_KIND)}"
        return
    key, pattern, expected = _TARGET_BY_KIND[str(item["kind"])]
    value = item.get(key)
    is_valid = isinstance(value, str) and re.fullmatch(pattern, value, re.ASCII) if pattern else isinstance(value, list)
    if not (value and is_valid):
        yield f"needs {expected} as its {key}"
    if unknown := sorted(map(str, item.keys() - {"kind", key, "escalated_only"})):
        yield f"has the unknown key {unknown[0]}; valid keys are kind, {key} and escalated_only"
    if not isinstance(item.get("escalated_only", False), bool):
        yield "needs true or false as escalated_only"
    if key == "to" and not relay:
        yield "sends mail, but base_mail_relay_host is not set"


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"receiver_problems": receiver_problems}
