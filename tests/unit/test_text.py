# SPDX-License-Identifier: GPL-3.0-or-later
"""Splitting program output into lines, and escaping its control characters."""

from __future__ import annotations

import io
import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from trivet.text import MAX_LINE_LENGTH, abbreviate, escape_controls, read_lines

QUICK = settings(derandomize=True, max_examples=200, deadline=None)
CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")
PRINTED = st.text(st.characters(exclude_categories=("Cc", "Cs")) | st.sampled_from("\t\n"))
ANY = st.text(st.characters() | st.sampled_from("\x1b\x9b\r\n\x07[]0;m"))


@QUICK
@given(PRINTED)
def test_leaves_plain_text_unchanged(text: str) -> None:
    assert escape_controls(text) == text


@QUICK
@given(ANY)
def test_leaves_no_control_characters(text: str) -> None:
    shown = escape_controls(text)
    assert not CONTROL.search(shown)
    assert escape_controls(shown) == shown
    shown.encode()


@pytest.mark.parametrize(
    ("said", "shown"),
    [
        ("\x1b[1;31mred\x1b[0m", "red"),
        ("\x1b[2J\x1b[Hempty", "empty"),
        ("\x1b]0;title\x07", r"\x1b]0;title\x07"),
        ("\x1bcreset", r"\x1bcreset"),
        ("\x1b\x1b[31m[2J", r"\x1b[2J"),
        ("a\r\nb\r", "a\nb"),
        ("kept\rlost", r"kept\x0dlost"),
    ],
)
def test_removes_colors_and_escapes_the_rest(said: str, shown: str) -> None:
    assert escape_controls(said) == shown


def test_splits_at_every_kind_of_line_ending() -> None:
    said = "ä\x0c\x85\u2028|\r\n\n 10%\r 20%\r\nlast".encode() + b"\xff"
    assert list(read_lines(io.BytesIO(said))) == ["ä\x0c\x85\u2028|", "", " 10%", " 20%", "last\ufffd"]
    assert list(read_lines(io.BytesIO(b""))) == []


@pytest.mark.parametrize("end", ["", "\n", "\nx"])
def test_splits_an_overlong_line(end: str) -> None:
    long = "ab" * MAX_LINE_LENGTH
    found = list(read_lines(io.BytesIO((long + end).encode())))
    assert max(map(len, found)) == MAX_LINE_LENGTH
    assert "".join(found) == long + end.strip()


def test_abbreviate_counts_the_items_beyond_the_limit() -> None:
    assert abbreviate(["a", "b"], limit=2) == "a, b"
    assert abbreviate(list("abcdefg")) == "a, b, c, d, e and 2 more"
    assert abbreviate(list("abc"), "; ", limit=2, conjunction="; and") == "a; b; and 1 more"
