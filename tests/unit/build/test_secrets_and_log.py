# SPDX-License-Identifier: GPL-3.0-or-later
"""Secret masking and the format of the build log."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.release.build.log import MAX_LINE_BYTES, LineSplitter, Log
from trivet.release.build.secrets import Secrets

AUTH = '{"http-basic": {"repo.example.com": {"username": "public-name", "password": "hidden-key"}}}'


def test_masks_the_longest_value_first() -> None:
    secrets = Secrets({"A": "abcdef", "B": "abcdefghi", "SHORT": "abc"})
    assert secrets.masked("abcdefghi abcdef abc") == "*** *** abc"


def test_masks_each_string_of_a_json_secret() -> None:
    secrets = Secrets({"COMPOSER_AUTH": AUTH})
    assert secrets.masked("user public-name with hidden-key") == "user public-name with ***"
    assert secrets.occur_in(b'..."hidden-key"') and not secrets.occur_in(b"public-name repo.example.com")


def test_each_line_of_a_key_is_masked() -> None:
    secrets = Secrets({"KEY": "-----BEGIN-----\nAAAABBBB\nCC\n"})
    assert [secrets.masked(line) for line in ("-----BEGIN-----", "AAAABBBB", "CC")] == ["***", "***", "CC"]
    assert not secrets.occur_in(b"AAAABBBB alone") and secrets.occur_in(b"-----BEGIN-----\nAAAABBBB\nCC")


def test_log_is_streamed_and_saved(tmp_path: Path) -> None:
    told: list[str] = []
    log = Log(tmp_path / "build.log", told.append, Secrets({"A": "secret-1"}))
    log.line("Building application 'shop'")
    log.step("Executing build hook...")
    log.stdout("it is secret-1")
    log.warning("oops")
    log.close()
    assert told == ["Building application 'shop'", "  Executing build hook...", "    it is ***", "    W: oops"]
    assert (tmp_path / "build.log").read_text().splitlines() == told


@given(st.lists(st.text(alphabet="ab\n", max_size=6)))
def test_line_splitting_is_independent_of_chunking(chunks: list[str]) -> None:
    told: list[str] = []
    lines = LineSplitter(told.append)
    for chunk in chunks:
        lines.feed(chunk.encode())
    lines.close()
    assert told == "".join(chunks).splitlines()


@pytest.mark.parametrize(
    ("chunks", "told"),
    [
        ([b"10 %\r50 %\r100 %\r\n"], ["100 %"]),
        ([b"caf\xc3", b"\xa9 \xff\n"], ["café �"]),
        (
            [b"x" * MAX_LINE_BYTES, b"x", b"\nnext\n"],
            [f"(a line of more than {MAX_LINE_BYTES} bytes was omitted)", "next"],
        ),
        ([b"x" * (MAX_LINE_BYTES + 1)], [f"(a line of more than {MAX_LINE_BYTES} bytes was omitted)"]),
    ],
)
def test_handles_unusual_lines(chunks: list[bytes], told: list[str]) -> None:
    got: list[str] = []
    lines = LineSplitter(got.append)
    for chunk in chunks:
        lines.feed(chunk)
    lines.close()
    assert got == told
