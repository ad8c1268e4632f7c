# SPDX-License-Identifier: GPL-3.0-or-later
"""A log in pieces: each line once, and whole."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.console_backend.logs import PIECE_BYTES, piece
from trivet.console_backend.wire import TAIL, TAIL_LINES


def test_half_a_line_waits_for_its_end(tmp_path: Path) -> None:
    (log := tmp_path / "log").write_bytes(b"10%\r100%\r\n\n\xff\x1b]0;x\nhal")
    lines, _, offset = piece(log, 0, ended=False)
    assert lines == ["100%", "", "\ufffd\\x1b]0;x"]
    assert piece(log, offset, ended=False) == ([], offset, offset)
    assert piece(log, offset, ended=True)[0] == ["hal"]
    assert piece(log, 10**15, ended=True)[0] == []


def test_a_line_without_end_holds_nothing_up(tmp_path: Path) -> None:
    (log := tmp_path / "log").write_bytes(b"x" * PIECE_BYTES + b"y\nz\n")
    assert piece(log, piece(log, 0, ended=False)[2], ended=False)[0] == ["y", "z"]


@pytest.mark.parametrize("width", [5, 1000])
def test_the_tail_begins_with_a_whole_line(tmp_path: Path, width: int) -> None:
    written = [f"{number:0{width}}" for number in range(3000)]
    (log := tmp_path / "log").write_text("\n".join(written) + "\n")
    lines, begin, end = piece(log, TAIL, ended=False)
    assert lines == written[-min(TAIL_LINES, PIECE_BYTES // (width + 1)) :]
    assert piece(log, begin, ended=False) == (lines, begin, end)
