# SPDX-License-Identifier: GPL-3.0-or-later
"""The output of hooks, builds and services is printed literally."""

from __future__ import annotations

import json
import re

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from rich.console import Group
from rich.table import Table
from rich.text import Text

from trivet.cli.main import _print_error
from trivet.cli.output import Output

SAID = [
    "[/app/var/cache] is empty",
    "[info] :smile: [bold]x[/bold] \\[a] C:\\",
    "a\tb  'c' 12 https://shop.example/" + "x" * 400 + " end  ",
]
PRINTED = st.text(st.characters(exclude_categories=("Cc", "Cs")) | st.sampled_from("[]/:\\\t"), min_size=1)
PER_EXAMPLE = settings(
    derandomize=True, max_examples=150, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)


def progress(text: str, capsys: pytest.CaptureFixture[str]) -> str:
    """Return a progress line without its timestamp."""
    Output(json=False).event("log", text=text)
    return re.sub(r"\A  0:00  ", "", capsys.readouterr().err)


@pytest.mark.parametrize("text", SAID)
def test_prints_markup_literally(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert progress(text, capsys) == f"{text}\n"
    output = Output(json=False)
    for thing in (text, Text(text, style="red"), Group(Text(text))):
        output.print(thing)
        assert capsys.readouterr().out == f"{text}\n"
    _print_error(text, text)
    assert capsys.readouterr().err == f"error: {text}\n  next: {text}\n"


@PER_EXAMPLE
@given(text=PRINTED)
def test_prints_arbitrary_text_literally(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert progress(text, capsys) == f"{text}\n"


def test_prints_table_cells_literally(capsys: pytest.CaptureFixture[str]) -> None:
    table = Table("[a]", title="crons of [/b]")
    table.add_row("\x1b[31m[/app] :smile:\x1b[0m")
    table.add_row(Text("\x1b]0;c"))
    Output(json=False).print(table)
    title, _, head, _, *rows, _ = capsys.readouterr().out.splitlines()
    assert (title.strip(), head) == ("crons of [/b]", "┃ [a]            ┃")
    assert rows[0] == "│ [/app] :smile: │"
    assert r"\x1b]0;c" in rows[1]


def test_escapes_control_sequences(capsys: pytest.CaptureFixture[str]) -> None:
    said = "\x1b[2J\x1b]0;title\x07\x1b[31mred"
    assert progress(said, capsys) == "\\x1b]0;title\\x07red\n"
    Output(json=True).event("log", text=said)
    assert json.loads(capsys.readouterr().out)["text"] == said


def test_styles_its_own_lines(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    Output(json=False).event("chapter", text="[One]", style="bold")
    assert "\x1b[1m  [One]\x1b[0m" in capsys.readouterr().err


def test_narrow_terminal_wraps_table_cells_without_truncating_them(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "30")
    table = Table("id", "name")
    table.add_row("7" * 40, "z" * 40)
    Output(json=False).print(Group(table))
    printed = capsys.readouterr().out
    assert (printed.count("7"), printed.count("z")) == (40, 40)
