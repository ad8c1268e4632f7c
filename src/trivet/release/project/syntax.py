# SPDX-License-Identifier: GPL-3.0-or-later
"""What is wrong with the syntax of a YAML file: the line that has to be mended, and a sentence."""

from __future__ import annotations

import re

from yaml.error import MarkedYAMLError

_SPACELESS = re.compile(r"""\s*(?:- +)?(?P<key>[\w./-]+|"[^"]*"|'[^']*'):(?![\s:/]|$)(?P<value>.*)""")
"""``disk:2048``; what has a slash after the colon is a URL."""
LONGEST_SHOWN = 100
"""Characters of a line that stand in a message."""
_SCANNED = ("while scanning a simple key", "while scanning a quoted scalar", "while parsing a flow")


def _shown(row: str) -> str:
    row = row.strip()
    return row if len(row) <= LONGEST_SHOWN else f"{row[:LONGEST_SHOWN]}…"


def explained(problem: MarkedYAMLError, text: str) -> tuple[int, str, str]:
    """The line, an empty key and the sentence for a finding.

    Args:
        problem: as PyYAML tells it. It stumbles over a mistake where the next thing begins, often a line later.
        text: of the file.
    """
    rows = text.splitlines()
    mark = problem.problem_mark or problem.context_mark
    line = mark.line + 1 if mark is not None else 0
    if (missing := _without_space(problem, rows, line)) is not None:
        return missing
    ended = "end" in (problem.problem or "") or "could not find" in (problem.problem or "")
    if problem.context_mark is not None and ended and str(problem.context).startswith(_SCANNED):
        mark = problem.context_mark
        line = mark.line + 1
    row = rows[line - 1] if 0 < line <= len(rows) else ""
    column = mark.column + 1 if mark is not None else 0
    if row.lstrip().startswith("```"):
        return line, "", "a fence of Markdown was copied along; remove it"
    indentation = row[: len(row) - len(row.lstrip())]
    if "\t" in indentation:
        column = indentation.index("\t") + 1
        shown = row.replace("\t", "→", indentation.count("\t"))
        return (
            line,
            "",
            f"column {column}: a tab is used for indentation, which YAML forbids; use spaces: {_shown(shown)}",
        )
    if row[column - 1 : column] == "\t":
        return line, "", f"column {column}: a tab stands where YAML takes spaces alone: {_shown(row)}"
    what = problem.problem or problem.context or "cannot be read"
    if str(problem.context).startswith("while scanning a quoted scalar") and "end" in what:
        what = "a quote is opened and never closed"
    return line, "", f"column {column}: {what}: {_shown(row)}"


def _without_space(problem: MarkedYAMLError, rows: list[str], line: int) -> tuple[int, str, str] | None:
    """A key that has no space after its colon, at the line of the problem or at the one before it."""
    if not any(words in (problem.problem or "") for words in ("could not find expected ':'", "mapping values are")):
        return None
    before = next((number for number in range(line - 1, 0, -1) if rows[number - 1].strip()), 0)
    places = [problem.context_mark.line + 1] if problem.context_mark is not None else []
    for number in (*places, before):
        match = _SPACELESS.fullmatch(rows[number - 1]) if 0 < number <= len(rows) else None
        if match is not None:
            key = match["key"]
            return number, "", f"a space is missing after `{key}:`; write `{key}: {match['value'].strip()}`"
    return None
