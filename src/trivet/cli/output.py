# SPDX-License-Identifier: GPL-3.0-or-later
"""What a command prints: text with live progress for people, or JSON lines for programs."""

from __future__ import annotations

import json as json_module
import os
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from rich.console import Console, ConsoleOptions, Group, RenderableType
from rich.segment import Segment, Segments
from rich.text import Text

from trivet.text import visible

PIPED_COLUMNS = 160

Progress = Callable[[str], None]


class Terminal(Console):
    """Shows texts as they are: no markup, no emoji codes, no highlighting, and nothing that a terminal would obey."""

    def __init__(self, *, stderr: bool = False, width: int | None = None) -> None:
        super().__init__(stderr=stderr, width=width, markup=False, emoji=False, highlight=False)

    def render_str(self, text: str, **options: Any) -> Text:
        """A text within a table, as wide as it will be."""
        return super().render_str(visible(text), **options)

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        """Whatever a table or a :class:`Text` has in it; Rich's own control codes have segments of their own."""
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=visible(segment.text))

    def say(self, *parts: tuple[str, str]) -> None:
        """One line that is not wrapped, of texts and their styles; an empty style is none."""
        segments = [Segment(visible(text), self.get_style(style) if style else None) for text, style in parts]
        self.print(Segments([*segments, Segment.line()]), soft_wrap=True)


class Output:
    """Prints results on standard output and progress on standard error.

    Args:
        json: JSON lines instead of text.
    """

    def __init__(self, json: bool) -> None:
        self.json = json
        # Rich takes 80 columns where there is no terminal: a table in a log or a pipe would be folded to be unreadable.
        piped = not sys.stdout.isatty() and "COLUMNS" not in os.environ
        self.terminal = Terminal(width=PIPED_COLUMNS if piped else None)
        self._err = Terminal(stderr=True)
        self._started = time.monotonic()
        self._is_running_shown = False

    def data(self, value: Any) -> None:
        """One JSON document on one line."""
        sys.stdout.write(json_module.dumps(value, default=str) + "\n")
        sys.stdout.flush()

    def print(self, thing: Any) -> None:
        """Text, which is not wrapped, or a Rich renderable."""
        if isinstance(thing, Group):
            for part in thing.renderables:
                self.print(part)
        elif isinstance(thing, Text):
            self.terminal.print(Segments([*Text.assemble(thing).render(self.terminal), Segment.line()]), soft_wrap=True)
        elif isinstance(thing, str):
            self.terminal.say((thing, ""))
        else:
            self.terminal.print(thing)

    def event(self, kind: str, /, *, style: str = "", **values: Any) -> None:
        """Something happened: a JSON line, or a line of progress with the time since the start.

        Args:
            style: of the line, for people.
        """
        if self.json:
            self.data({"event": kind, "at": round(time.time(), 3), **values})
            return
        self.show_running("")
        elapsed = int(time.monotonic() - self._started)
        words = values.get("text") or " ".join(f"{value}" for value in values.values())
        self._err.say((f"{elapsed // 60:3d}:{elapsed % 60:02d}", "dim"), (f"  {words}", style))

    def show_running(self, text: str) -> None:
        """On a terminal, show what runs now in a line that the next output replaces. An empty text clears it."""
        if self._err.is_terminal and not self._err.is_dumb_terminal and (text or self._is_running_shown):
            self._err.file.write(f"\r\x1b[K{visible(text)[: self._err.width - 1]}")
            self._err.file.flush()
            self._is_running_shown = bool(text)

    @contextmanager
    def task(self, name: str) -> Iterator[Progress]:
        """A piece of long work; yields a function that tells a step of it."""
        yield lambda text: self.event("progress", task=name, text=f"{name}: {text}")


def output_for(json: bool) -> Output:
    """The output of a command."""
    return Output(json)
