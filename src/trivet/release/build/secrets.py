# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep secret values out of logs and releases."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any

MIN_SECRET_LENGTH = 6
"""Shorter values are ignored, because they would match by chance."""
MASK = "***"


class Secrets:
    """Find and mask the values of a build's secrets.

    In a JSON value such as ``COMPOSER_AUTH``, every string except usernames is also a secret. In a multi-line value
    such as a private key, each line is masked separately, because the log is written line by line.
    """

    def __init__(self, secrets: Mapping[str, str]) -> None:
        whole = {value for text in secrets.values() for value in _values(text) if len(value) >= MIN_SECRET_LENGTH}
        lines = {
            line.strip() for value in whole for line in value.splitlines() if len(line.strip()) >= MIN_SECRET_LENGTH
        }
        # Longest first, so that a secret that starts with another one is masked completely.
        self._in_logs = sorted(whole | lines, key=lambda value: (-len(value), value))
        self._in_files = [value.encode() for value in sorted(whole)]

    @property
    def overlap(self) -> int:
        """Number of bytes to carry over between chunks, so that a secret that spans two chunks is found."""
        return max((len(value) - 1 for value in self._in_files), default=0)

    def masked(self, text: str) -> str:
        for value in self._in_logs:
            text = text.replace(value, MASK)
        return text

    def occur_in(self, content: bytes) -> bool:
        return any(value in content for value in self._in_files)


def _values(text: str) -> Iterator[str]:
    yield text.strip()
    if text.lstrip().startswith("{"):
        try:
            yield from _json_strings(json.loads(text))
        except ValueError:
            return


def _json_strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        for item in value:
            yield from _json_strings(item)
    elif isinstance(value, dict):
        for key, item in value.items():
            if key != "username":
                yield from _json_strings(item)
