# SPDX-License-Identifier: GPL-3.0-or-later
"""Format lists and times, split program output into lines, and make it safe to print on a terminal."""

from __future__ import annotations

import codecs
import io
import re
import time
from collections.abc import Iterator, Sequence
from typing import IO

MAX_LINE_LENGTH = 65536
"""In characters. Longer lines are split, because a program may write for hours without a newline."""
_READ_BYTES = 65536
_CONTROL_CHARACTERS = re.compile(
    r"(?P<dropped>(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\r+(?=\n|\Z))|[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff]"
)
"""Matches ECMA-48 control sequences and trailing carriage returns (``dropped``), or any other control character."""


def abbreviate(items: Sequence[str], separator: str = ", ", *, limit: int = 5, conjunction: str = " and") -> str:
    """Join the first ``limit`` items, and count the rest: ``a, b and 3 more``."""
    more = len(items) - limit
    return separator.join(items[:limit]) + (f"{conjunction} {more} more" if more > 0 else "")


def format_time(timestamp: float) -> str:
    """Format epoch seconds as a UTC date and time, to the minute."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(timestamp))


def escape_controls(text: str) -> str:
    r"""Make text safe to print on a terminal.

    Color and cursor sequences are removed. Other control characters, which could clear the screen or set the window
    title, are escaped like ``\x1b``. Tabs and newlines are kept.
    """
    return _CONTROL_CHARACTERS.sub(_escape, text)


def _escape(match: re.Match[str]) -> str:
    if match["dropped"] is not None:
        return ""
    code_point = ord(match[0])
    return f"\\x{code_point:02x}" if code_point < 256 else f"\\u{code_point:04x}"


def read_lines(stream: IO[bytes]) -> Iterator[str]:
    """Yield a stream's lines as they arrive, without line endings. Invalid UTF-8 is replaced.

    A carriage return also ends a line, so that a progress bar is reported while it advances.
    """
    decoder = io.IncrementalNewlineDecoder(codecs.getincrementaldecoder("utf-8")("replace"), translate=True)
    rest, ended = "", False
    while not ended:
        chunk = stream.read1(_READ_BYTES)  # type: ignore[attr-defined]
        ended = not chunk
        *complete_lines, rest = (rest + decoder.decode(chunk, final=ended)).split("\n")
        for line in complete_lines:
            for start in range(0, max(len(line), 1), MAX_LINE_LENGTH):
                yield line[start : start + MAX_LINE_LENGTH]
        while len(rest) > MAX_LINE_LENGTH:
            yield rest[:MAX_LINE_LENGTH]
            rest = rest[MAX_LINE_LENGTH:]
    if rest:
        yield rest
