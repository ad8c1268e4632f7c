# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn YAML syntax errors into readable messages that point at the line to fix."""

from __future__ import annotations

import re

from yaml.error import MarkedYAMLError

_SPACELESS = re.compile(r"""\s*(?:- +)?(?P<key>[\w./-]+|"[^"]*"|'[^']*'):(?![\s:/]|$)(?P<value>.*)""")
"""Matches ``disk:2048``, but not a URL, which has a slash after the colon."""
MAX_EXCERPT_LENGTH = 100
"""Maximum length of a source line quoted in a message."""
_SCANNED = ("while scanning a simple key", "while scanning a quoted scalar", "while parsing a flow")


def _excerpt(row: str) -> str:
    row = row.strip()
    return row if len(row) <= MAX_EXCERPT_LENGTH else f"{row[:MAX_EXCERPT_LENGTH]}…"


def explain_error(error: MarkedYAMLError, text: str) -> tuple[int, str, str]:
    """Return (line, empty key, message) for a syntax error in ``text``.

    PyYAML reports an error where the next token starts, which is often one line too late.
    """
    rows = text.splitlines()
    mark = error.problem_mark or error.context_mark
    line = mark.line + 1 if mark is not None else 0
    if (missing := _find_missing_space(error, rows, line)) is not None:
        return missing
    is_unterminated = "end" in (error.problem or "") or "could not find" in (error.problem or "")
    if error.context_mark is not None and is_unterminated and str(error.context).startswith(_SCANNED):
        mark = error.context_mark
        line = mark.line + 1
    row = rows[line - 1] if 0 < line <= len(rows) else ""
    column = mark.column + 1 if mark is not None else 0
    if row.lstrip().startswith("```"):
        return line, "", "found a Markdown code fence; remove it"
    indentation = row[: len(row) - len(row.lstrip())]
    if "\t" in indentation:
        column = indentation.index("\t") + 1
        shown = row.replace("\t", "→", indentation.count("\t"))
        return (
            line,
            "",
            f"column {column}: a tab is used for indentation, which YAML forbids; use spaces: {_excerpt(shown)}",
        )
    if row[column - 1 : column] == "\t":
        return line, "", f"column {column}: found a tab where YAML allows only spaces: {_excerpt(row)}"
    reason = error.problem or error.context or "cannot be read"
    if str(error.context).startswith("while scanning a quoted scalar") and "end" in reason:
        reason = "a quote is opened and never closed"
    return line, "", f"column {column}: {reason}: {_excerpt(row)}"


def _find_missing_space(error: MarkedYAMLError, rows: list[str], line: int) -> tuple[int, str, str] | None:
    """Return a finding for a key without a space after its colon, on or just before the reported line."""
    if not any(words in (error.problem or "") for words in ("could not find expected ':'", "mapping values are")):
        return None
    previous_line = next((number for number in range(line - 1, 0, -1) if rows[number - 1].strip()), 0)
    candidates = [error.context_mark.line + 1] if error.context_mark is not None else []
    for number in (*candidates, previous_line):
        match = _SPACELESS.fullmatch(rows[number - 1]) if 0 < number <= len(rows) else None
        if match is not None:
            key = match["key"]
            return number, "", f"a space is missing after `{key}:`; write `{key}: {match['value'].strip()}`"
    return None
