# SPDX-License-Identifier: GPL-3.0-or-later
"""YAML as the platform reads it."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.release.project.findings import Report
from trivet.release.project.reader import evaluate_scalar, read, to_plain


def value(text: str) -> object:
    report = Report()
    table = read(text.encode(), "file.yaml", report)
    assert report.errors == [] and table is not None
    return to_plain(table)


def error(content: bytes) -> tuple[int, str, str]:
    report = Report()
    read(content, "file.yaml", report)
    (finding,) = report.errors
    return finding.line, finding.key, finding.message


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("yes", "yes"),
        ("off", "off"),
        ("True", True),
        ("010", 8),
        ("089", "089"),
        ("12:30", "12:30"),
        ("1_000", 1000),
        ("0x1F", 31),
        ("8.2", 8.2),
        ("~", None),
        ("Null", None),
        ("-3", -3),
        ("1e3", 1000.0),
        ("", None),
    ],
)
def test_plain_scalars_follow_symfony(text: str, wanted: object) -> None:
    assert evaluate_scalar(text) == wanted and type(evaluate_scalar(text)) is type(wanted)


def test_quoted_scalars_stay_strings() -> None:
    assert value("a: '9200'\nb: \"true\"\nc: '061_'\n") == {"a": "9200", "b": "true", "c": "061_"}


@pytest.mark.parametrize("tag", [r"!php/const:\PDO::X", r"!php/const \PDO::X"])
def test_php_constant_can_be_a_key(tag: str) -> None:
    assert value(f"options:\n  {tag} : 1\n  1001: 2\n") == {"options": {r"!php/const \PDO::X": 1, "1001": 2}}


def test_php_constant_can_be_a_value() -> None:
    assert value("a: !php/const:\\PDO::X\n") == {"a": r"!php/const \PDO::X"}


def test_explicit_keys_override_merged_keys() -> None:
    assert value("a: &a {x: 1, y: 2}\nb:\n  <<: *a\n  y: 3\n") == {"a": {"x": 1, "y": 2}, "b": {"x": 1, "y": 3}}


def test_duplicates_are_found_at_every_depth() -> None:
    assert error(b"a:\n  b:\n    c: 1\n    c: 1\n") == (
        4,
        "a.b.c",
        "key `c` is defined twice (first at line 3); merge the two definitions",
    )


def test_reports_a_merge_conflict() -> None:
    assert error(b"a: 1\n<<<<<<< HEAD\nb: 2\n")[:1] == (2,)


def test_reports_invalid_encoding_with_its_line() -> None:
    line, _, message = error(b"a: 1\nb: \xff\n")
    assert line == 2 and "UTF-8" in message


def test_rejects_a_file_that_is_not_a_mapping() -> None:
    assert "mapping" in error(b"- a\n- b\n")[2]


def test_an_alias_that_contains_itself_is_refused() -> None:
    assert "alias" in error(b"a: &a\n  b: *a\n")[2]


def test_rejects_excessive_alias_expansion() -> None:
    rows = ["a0: &a0 [1, 1, 1, 1, 1, 1, 1, 1, 1, 1]"]
    rows += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 9)]
    assert "aliases expand to more than" in error("\n".join(rows).encode())[2]


@given(st.binary(max_size=200))
def test_never_raises_on_arbitrary_bytes(content: bytes) -> None:
    # must not raise
    read(content, "file.yaml", Report())


@given(st.text(alphabet="abc:-[]{}&*!<>|'\"#\n\t \\@%,?~", max_size=80))
def test_never_raises_on_arbitrary_yaml(content: str) -> None:
    # must not raise
    read(content.encode(), "file.yaml", Report())
