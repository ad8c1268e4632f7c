# SPDX-License-Identifier: GPL-3.0-or-later
"""What a hook says comes out as it is, and its last lines stand in the message of a failure."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from trivet.node.services.application.hooks import LONGEST_LINE, shown

USAGE = f"setup:install {'[--option OPTION] ' * 100}"


def test_the_cause_is_told_although_a_long_usage_follows() -> None:
    code, last = shown(["sh", "-c", f"echo begun; echo 'no such option'; echo; echo '{USAGE}'; echo; exit 3"], 10)
    assert code == 3
    begun, cause, usage = last.split("; ")
    assert (begun, cause) == ("begun", "no such option")
    assert usage == f"{USAGE[:LONGEST_LINE]}…"


def said_by(program: str, capfdbinary: pytest.CaptureFixture[bytes]) -> tuple[bytes, str]:
    """What comes out of a program, and its last lines."""
    _, last = shown([sys.executable, "-c", f"import sys; sys.stdout.buffer.write({program})"], 10)
    return capfdbinary.readouterr().err, last


@pytest.mark.parametrize(
    "said", [b"a\rb\r\nc\x0cd\n", "ä\x85\u2028".encode(), b"\xff\xfe\x00", b"no end", b"\x1b[31mred\n\n"]
)
def test_every_byte_comes_out_as_it_went_in(said: bytes, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert said_by(repr(said), capfdbinary)[0] == said


def test_a_progress_bar_without_end_is_kept_short(capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    out, last = said_by("b'begun\\n' + 'ä'.encode() * 2**19", capfdbinary)
    assert len(out) == len("begun\n") + 2**20
    assert last == f"begun; {'ä' * LONGEST_LINE}…"


def test_half_a_line_comes_before_its_end(tmp_path: Path) -> None:
    end = tmp_path / "end"
    os.mkfifo(end)
    code = "from trivet.node.services.application.hooks import shown; "
    code += f"shown(['sh', '-c', 'printf half; read x <{end}'], 10)"
    with subprocess.Popen([sys.executable, "-c", code], stderr=subprocess.PIPE) as process:
        assert process.stderr is not None
        assert process.stderr.read(4) == b"half"
        end.write_text("\n", encoding="ascii")
    assert process.returncode == 0
