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

MAX_LINE_BYTES = 65536


class Log:
    """Write each line to ``file`` and pass it to ``output``, with secrets masked."""

    def __init__(self, file: Path, output: Callable[[str], None], secrets: Secrets) -> None:
        self._output = output
        self._secrets = secrets
        self._stream: TextIO = file.open("w", encoding="utf-8")

    def line(self, text: str) -> None:
        masked = self._secrets.masked(text)
        self._stream.write(masked + "\n")
        self._stream.flush()
        self._output(masked)

    def step(self, text: str) -> None:
        self.line(f"  {text}")

    def stdout(self, text: str) -> None:
        self.line(f"    {text}")

    def warning(self, text: str) -> None:
        """Log a warning or a line of a program's stderr."""
        self.line(f"    W: {text}")

    def close(self) -> None:
        self._stream.close()


class LineSplitter:
    """Split a byte stream into lines and pass each, without its newline, to a callback.

    An overlong line is replaced by a notice: splitting it could cut a secret in two and defeat the masking.
    """

    def __init__(self, on_line: Callable[[str], None]) -> None:
        self._on_line = on_line
        self._buffer = b""
        self._is_too_long = False

    def feed(self, chunk: bytes) -> None:
        """Add bytes and emit every complete line."""
        *complete, rest = chunk.split(b"\n")
        for part in complete:
            self._append(part)
            self.end()
        self._append(rest)

    def end(self) -> None:
        if self._is_too_long:
            self._on_line(f"(a line of more than {MAX_LINE_BYTES} bytes was omitted)")
        else:
            # Progress bars redraw their line with carriage returns; keep only the final state.
            self._on_line(self._buffer.decode("utf-8", errors="replace").rstrip("\r").rpartition("\r")[2])
        self._buffer, self._is_too_long = b"", False

    def close(self) -> None:
        """Emit the last line if it has no trailing newline."""
        if self._buffer or self._is_too_long:
            self.end()

    def _append(self, part: bytes) -> None:
        self._buffer += part
        if self._is_too_long or len(self._buffer) > MAX_LINE_BYTES:
            self._buffer, self._is_too_long = b"", True
