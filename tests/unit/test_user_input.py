# SPDX-License-Identifier: GPL-3.0-or-later
"""User input: encodings, typographic characters in commands, host names and suggestions."""

from __future__ import annotations

import codecs

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.user_input import NotUtf8Error, decode_value, did_you_mean, find_confusable, host, is_host

TEXTS = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\ufeff"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@given(text=TEXTS, end=st.sampled_from(["", "\n", "\r\n"]))
def test_decodes_a_value_from_a_file(encoding: str, text: str, end: str) -> None:
    assert decode_value((text + end).encode(encoding)) == text.rstrip("\r\n")


@pytest.mark.parametrize("content", ["ü".encode("cp1252"), codecs.BOM_UTF16_LE + b"a"])
def test_reports_a_wrong_encoding_with_its_position(content: bytes) -> None:
    with pytest.raises(NotUtf8Error, match=r"^line 1, column 1: byte 0xF[CF] is not UTF-8"):
        decode_value(content)


@pytest.mark.parametrize(
    ("command", "index"),
    [
        ("php\u00a0bin/magento", 3),
        ("php “a b”", 4),
        ("php 'a\u00a0b' # don’t", None),
        ("cat <<'EOF'\nIt’s “new”\nEOF\n", None),
        ("cat <<EOF\n“new”\nEOF\nphp\u00a0x", 23),
        ("echo Done – “new”", None),
        ("php größe", None),
    ],
)
def test_finds_confusable_characters_in_a_command(command: str, index: int | None) -> None:
    found = find_confusable(command)
    assert (found[0] if found else None) == index


@given(st.text(max_size=80))
def test_no_command_raises(command: str) -> None:
    # must not raise
    find_confusable(command)


@pytest.mark.parametrize(
    ("written", "asked_for"),
    [
        ("Shop.Example.com", "shop.example.com"),
        ("müller.example", "xn--mller-kva.example"),
        ("mu\u0308ller.example", "xn--mller-kva.example"),
        ("MÜLLER.example.", "xn--mller-kva.example"),
        ("straße.example", "xn--strae-oqa.example"),
        ("{default}", "{default}"),
    ],
)
def test_normalizes_a_host_as_browsers_do(written: str, asked_for: str) -> None:
    assert host(written) == asked_for


@pytest.mark.parametrize("name", ["", "a b", "a..b", "-a.example", "https://a", "a/b", "x" * 64])
def test_rejects_an_invalid_host(name: str) -> None:
    assert not is_host(name)


def test_suggestions_ignore_case() -> None:
    assert (
        did_you_mean("SHARED", ["local", "shared"])
        == did_you_mean("share", ["local", "shared"])
        == "; did you mean `shared`?"
    )
    assert did_you_mean("other", ["local", "shared"]) == ""
