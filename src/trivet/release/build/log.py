# SPDX-License-Identifier: GPL-3.0-or-later
"""The build log: streamed line by line and saved to a file, with secrets masked.

The format is Magento Cloud's: steps are indented by two spaces, program output by four, and stderr lines start with
``W: ``.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import TextIO

from trivet.release.build.secrets import Secrets

LONGEST_LINE = 65536


class Log:
    """Write each line to ``file`` and pass it to ``output``, with secrets masked."""

    def __init__(self, file: Path, output: Callable[[str], None], secrets: Secrets) -> None:
        self._output = output
        self._secrets = secrets
        self._stream: TextIO = file.open("w", encoding="utf-8")

    def line(self, text: str) -> None:
        """Log an unindented line."""
        masked = self._secrets.masked(text)
        self._stream.write(masked + "\n")
        self._stream.flush()
        self._output(masked)

    def step(self, text: str) -> None:
        """Log the start of a step."""
        self.line(f"  {text}")

    def said(self, text: str) -> None:
        """Log a line of a program's stdout."""
        self.line(f"    {text}")

    def warning(self, text: str) -> None:
        """Log a warning or a line of a program's stderr."""
        self.line(f"    W: {text}")

    def close(self) -> None:
        self._stream.close()


class Lines:
    """Split a byte stream into lines and pass each, without its newline, to a callback.

    An overlong line is replaced by a notice: splitting it could cut a secret in two and defeat the masking.
    """

    def __init__(self, take: Callable[[str], None]) -> None:
        self._take = take
        self._rest = b""
        self._left_out = False

    def feed(self, chunk: bytes) -> None:
        """Add bytes and emit every complete line."""
        *complete, rest = chunk.split(b"\n")
        for part in complete:
            self._keep(part)
            self.end()
        self._keep(rest)

    def end(self) -> None:
        """Emit the buffered line."""
        if self._left_out:
            self._take(f"(a line of more than {LONGEST_LINE} bytes was omitted)")
        else:
            # Progress bars redraw their line with carriage returns; keep only the final state.
            self._take(self._rest.decode("utf-8", errors="replace").rstrip("\r").rpartition("\r")[2])
        self._rest, self._left_out = b"", False

    def close(self) -> None:
        """Emit the last line if it has no trailing newline."""
        if self._rest or self._left_out:
            self.end()

    def _keep(self, part: bytes) -> None:
        self._rest += part
        if self._left_out or len(self._rest) > LONGEST_LINE:
            self._rest, self._left_out = b"", True
