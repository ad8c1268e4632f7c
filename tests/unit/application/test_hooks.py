# SPDX-License-Identifier: GPL-3.0-or-later
"""Hook output is passed through unchanged, and its last lines appear in the failure message."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from trivet.node.services.application.hooks import MAX_LINE_LENGTH, run_streaming

USAGE = f"setup:install {'[--option OPTION] ' * 100}"


def test_reports_the_cause_despite_a_long_usage_text() -> None:
    code, last = run_streaming(
        ["sh", "-c", f"echo begun; echo 'no such option'; echo; echo '{USAGE}'; echo; exit 3"], 10
    )
    assert code == 3
    begun, cause, usage = last.split("; ")
    assert (begun, cause) == ("begun", "no such option")
    assert usage == f"{USAGE[:MAX_LINE_LENGTH]}…"


def said_by(program: str, capfdbinary: pytest.CaptureFixture[bytes]) -> tuple[bytes, str]:
    """Run a program and return its output and its last lines."""
    _, last = run_streaming([sys.executable, "-c", f"import sys; sys.stdout.buffer.write({program})"], 10)
    return capfdbinary.readouterr().err, last


@pytest.mark.parametrize(
    "said", [b"a\rb\r\nc\x0cd\n", "ä\x85\u2028".encode(), b"\xff\xfe\x00", b"no end", b"\x1b[31mred\n\n"]
)
def test_passes_output_through_unchanged(said: bytes, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert said_by(repr(said), capfdbinary)[0] == said


def test_truncates_an_unterminated_progress_bar(capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    out, last = said_by("b'begun\\n' + 'ä'.encode() * 2**19", capfdbinary)
    assert len(out) == len("begun\n") + 2**20
    assert last == f"begun; {'ä' * MAX_LINE_LENGTH}…"


def test_streams_a_partial_line_immediately(tmp_path: Path) -> None:
    end = tmp_path / "end"
    os.mkfifo(end)
    code = "from trivet.node.services.application.hooks import run_streaming as shown; "
    code += f"shown(['sh', '-c', 'printf half; read x <{end}'], 10)"
    with subprocess.Popen([sys.executable, "-c", code], stderr=subprocess.PIPE) as process:
        assert process.stderr is not None
        assert process.stderr.read(4) == b"half"
        end.write_text("\n", encoding="ascii")
    assert process.returncode == 0
