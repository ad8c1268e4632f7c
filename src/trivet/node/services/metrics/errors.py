# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse application errors and their stack traces from PHP fatal errors and Magento's ``exception.log``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice

MAX_MESSAGE_LENGTH = 500
MAX_FRAMES = 40
_ENTRY = re.compile(r"^\[\d{4}-\d\d-\d\d[T ][^\]\n]{0,40}\] [\w.-]{1,40}\.(?P<level>[A-Z]{4,9}): ", re.MULTILINE)
_LEVELS = ("ERROR", "CRITICAL", "ALERT", "EMERGENCY")
_THROWN = re.compile(
    r"(?:Uncaught )?(?P<kind>[\w\\]{1,200})(?:: (?P<message>.*?))? in (?P<place>/[^\s:]{1,300}:\d+)\nStack trace:",
    re.DOTALL,
)
_IN_CONTEXT = re.compile(
    r'"exception":"\[object\] \((?P<kind>[\w\\]{1,400})\(code: [^)]{0,40}\): (?P<message>.{0,4000}?)'
    r" at (?P<place>/[^\s:]{1,300}:\d+)\)",
    re.DOTALL,
)
_FRAME = re.compile(
    r"^#\d+ (?P<place>[^\s(]{1,300}\(\d+\)|\[internal function\]): (?P<call>[^(\n]{1,300})", re.MULTILINE
)
_CLOSURE = re.compile(r"\{closure:.*")
"""PHP 8.4 names a closure after its location, which includes parentheses."""


@dataclass(frozen=True, slots=True)
class Error:
    """One occurrence of an error. Errors are grouped by kind and place."""

    kind: str
    place: str
    """File and line; if unknown, the start of the message with its numbers masked."""
    message: str
    stack: str
    """One frame per line, without arguments."""


def fatal_error(message: str, place: str) -> Error:
    """Parse the result of PHP's ``error_get_last``."""
    thrown = _THROWN.match(message)
    return _error(thrown, message) if thrown else Error("Fatal error", place, message[:MAX_MESSAGE_LENGTH], "")


def parse_errors(log: str) -> Iterator[Error]:
    headers = list(_ENTRY.finditer(log))
    for header, end in zip(headers, [*(item.start() for item in headers[1:]), len(log)], strict=False):
        entry = log[header.end() : end]
        if header["level"] not in _LEVELS:
            continue
        context = entry.find('"exception":"[object]')
        if thrown := _THROWN.match(entry) or (_IN_CONTEXT.match(entry, context) if context >= 0 else None):
            yield _error(thrown, entry)
        else:
            message = entry.partition("\n")[0].removesuffix(" [] []")[:MAX_MESSAGE_LENGTH]
            yield Error(header["level"].capitalize(), re.sub(r"\d+", "?", message)[:60], message, _stack(entry))


def _error(thrown: re.Match[str], text: str) -> Error:
    message = (thrown["message"] or "")[:MAX_MESSAGE_LENGTH]
    return Error(thrown["kind"].replace("\\\\", "\\"), thrown["place"], message, _stack(text))


def _stack(text: str) -> str:
    frames = islice(_FRAME.finditer(text), MAX_FRAMES)
    return "\n".join(
        f"{_CLOSURE.sub('{closure}', frame['call'])} {frame['place']}".replace("\\\\", "\\") for frame in frames
    )
