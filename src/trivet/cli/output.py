# SPDX-License-Identifier: GPL-3.0-or-later
"""Command output: text with live progress, or JSON lines."""

from __future__ import annotations

import json as json_module
import os
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import typer
from rich.console import Console, ConsoleOptions, Group, RenderableType
from rich.segment import Segment, Segments
from rich.table import Column, Table
from rich.text import Text

from trivet.errors import InputError
from trivet.text import escape_controls

PIPED_COLUMNS = 160
MIB = 2**20
FAILED = 1
"""The exit code of a command that ran, but whose result is a failure."""

Parts = Iterator[str | Table | Text]
"""The lines and tables of a text result. They are not computed if JSON is printed instead."""


class Terminal(Console):
    """Prints text literally: no markup, emoji codes, highlighting or terminal control sequences."""

    def __init__(self, *, stderr: bool = False, width: int | None = None) -> None:
        super().__init__(stderr=stderr, width=width, markup=False, emoji=False, highlight=False)

    def render_str(self, text: str, **options: Any) -> Text:
        """Escape control characters before Rich measures a table cell."""
        return super().render_str(escape_controls(text), **options)

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        """Wrap the table cells that Rich would truncate, and escape control characters other than Rich's own."""
        if isinstance(renderable, Table):
            for column in renderable.columns:
                if not column.no_wrap:
                    column.overflow = "fold"
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=escape_controls(segment.text))

    def print_line(self, *parts: tuple[str, str]) -> None:
        """Print one unwrapped line from (text, style) pairs. The style may be empty."""
        segments = [Segment(escape_controls(text), self.get_style(style) if style else None) for text, style in parts]
        self.print(Segments([*segments, Segment.line()]), soft_wrap=True)


class Output:
    """Prints results on standard output and progress on standard error."""

    def __init__(self, json: bool) -> None:
        self.json = json
        # Without a terminal Rich assumes 80 columns, which makes tables in logs and pipes unreadable.
        piped = not sys.stdout.isatty() and "COLUMNS" not in os.environ
        self.terminal = Terminal(width=PIPED_COLUMNS if piped else None)
        self._err = Terminal(stderr=True)
        self._started = time.monotonic()
        self._is_running_shown = False

    def data(self, value: Any, text: Any = None) -> None:
        """With ``--json``, print ``value`` on one line. Otherwise print ``text``, if any."""
        if self.json:
            sys.stdout.write(json_module.dumps(value, default=str) + "\n")
            sys.stdout.flush()
        elif text is not None:
            self.print(text)

    def print(self, content: Any) -> None:
        """Print unwrapped text, a Rich renderable or ``Parts``."""
        if isinstance(content, Group | Iterator):
            for part in content.renderables if isinstance(content, Group) else content:
                self.print(part)
        elif isinstance(content, Text):
            self.terminal.print(
                Segments([*Text.assemble(content).render(self.terminal), Segment.line()]), soft_wrap=True
            )
        elif isinstance(content, str):
            self.terminal.print_line((content, ""))
        else:
            self.terminal.print(content)

    def event(self, kind: str, /, *, style: str = "", **values: Any) -> None:
        """Print an event as a JSON line, or as a progress line in ``style`` with the elapsed time."""
        if self.json:
            self.data({"event": kind, "at": round(time.time(), 3), **values})
            return
        self.show_running("")
        elapsed = int(time.monotonic() - self._started)
        text = values.get("text") or " ".join(f"{value}" for value in values.values())
        self._err.print_line((f"{elapsed // 60:3d}:{elapsed % 60:02d}", "dim"), (f"  {text}", style))

    def show_running(self, text: str) -> None:
        """On a terminal, show a status line that the next output replaces. An empty text clears it."""
        if self._err.is_terminal and not self._err.is_dumb_terminal and (text or self._is_running_shown):
            self._err.file.write(f"\r\x1b[K{escape_controls(text)[: self._err.width - 1]}")
            self._err.file.flush()
            self._is_running_shown = bool(text)

    def task(self, name: str) -> Callable[[str], None]:
        """Return a function that prints the progress of a named task."""
        return lambda text: self.event("progress", task=name, text=f"{name}: {text}")

    def check_prompt(self, skipped: bool, preview_option: str = "") -> None:
        """Raise InputError with ``--json``, unless an option has skipped the command's prompt."""
        if self.json and not skipped:
            preview = f", or {preview_option} to preview" if preview_option else ""
            raise InputError(f"--json disables prompts: add --yes{preview}")

    def confirm(self, question: str, yes: bool) -> None:
        """Prompt unless ``yes`` is set, and abort if the user declines."""
        self.check_prompt(yes)
        if not yes:
            typer.confirm(question, abort=True)


def table_of(columns: Iterable[str | Column], rows: Iterable[Iterable[RenderableType]], **options: Any) -> Table:
    table = Table(*columns, **options)
    for row in rows:
        table.add_row(*row)
    return table


def format_short_time(at: float | None) -> str:
    return "unknown" if at is None else time.strftime("%m-%d %H:%M:%S", time.gmtime(at))


def format_journal_time(at: float | None) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(at)) if at else "unknown"
