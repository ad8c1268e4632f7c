# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading a log in chunks returns each line once, and complete."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.console_backend.history import CHUNK_BYTES, read_chunk
from trivet.console_backend.wire import TAIL, TAIL_LINES


def test_holds_back_a_partial_line(tmp_path: Path) -> None:
    (log := tmp_path / "log").write_bytes(b"10%\r100%\r\n\n\xff\x1b]0;x\nhal")
    lines, _, offset = read_chunk(log, 0, ended=False)
    assert lines == ["100%", "", "\ufffd\\x1b]0;x"]
    assert read_chunk(log, offset, ended=False) == ([], offset, offset)
    assert read_chunk(log, offset, ended=True)[0] == ["hal"]
    assert read_chunk(log, 10**15, ended=True)[0] == []


def test_overlong_line_does_not_block_reading(tmp_path: Path) -> None:
    (log := tmp_path / "log").write_bytes(b"x" * CHUNK_BYTES + b"y\nz\n")
    assert read_chunk(log, read_chunk(log, 0, ended=False)[2], ended=False)[0] == ["y", "z"]


@pytest.mark.parametrize("width", [5, 1000])
def test_tail_starts_at_a_line_boundary(tmp_path: Path, width: int) -> None:
    written = [f"{number:0{width}}" for number in range(3000)]
    (log := tmp_path / "log").write_text("\n".join(written) + "\n")
    lines, begin, end = read_chunk(log, TAIL, ended=False)
    assert lines == written[-min(TAIL_LINES, CHUNK_BYTES // (width + 1)) :]
    assert read_chunk(log, begin, ended=False) == (lines, begin, end)
