# SPDX-License-Identifier: GPL-3.0-or-later
"""The e-mail address pattern, which is used for both the database (tests/scratch) and file names."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.sync.email_scan import RESERVED_DOMAINS, ScanQuery, has_address_in_name

WORD = st.text("abcXYZ019äß", min_size=1, max_size=8)
LOCAL = st.lists(WORD, min_size=1, max_size=3).flatmap(
    lambda parts: st.sampled_from("._+-").map(lambda by: by.join(parts))
)
DOMAIN = st.lists(st.text("abc019-", min_size=1, max_size=6).map(lambda text: f"x{text}"), min_size=1, max_size=3)
ENDING = st.sampled_from(("de", "com", "museum", "shop"))
AROUND = st.sampled_from(("", " ", "<", ">", '"', "mailto:", "/", "(", "€", "\n"))


@given(AROUND, LOCAL, DOMAIN, ENDING, st.sampled_from(("@", "%40")), AROUND)
def test_finds_an_address_anywhere_in_the_text(
    before: str, local: str, domain: list[str], ending: str, at: str, after: str
) -> None:
    assert has_address_in_name(f"{before}{local}{at}{'.'.join([*domain, ending])}{after}", ())


@given(LOCAL, st.lists(WORD, max_size=2), st.sampled_from(RESERVED_DOMAINS))
def test_ignores_reserved_domains(local: str, below: list[str], domain: str) -> None:
    assert not has_address_in_name(f"to {local}@{'.'.join([*below, domain[1:]])}", ())


@pytest.mark.parametrize("name", ["logo@2x.png", "catalog/a@1.5x.webp", "a@b", "@media.print", "x @ y.de", "é@.de"])
def test_ignores_names_that_only_resemble_an_address(name: str) -> None:
    assert not has_address_in_name(name, ())


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("press@shop.de", False),
        ("Press@Shop.DE, x", False),
        ("xpress@shop.de", True),
        ("press@shop.de.com", True),
        ("anybody@agency.eu", False),
        ("anybody@mail.agency.eu", False),
        ("anybody@notagency.eu", True),
        ("press@shop.de boss@shop.de", True),
    ],
)
def test_ignores_allowed_addresses(text: str, found: bool) -> None:
    assert has_address_in_name(text, ("press@shop.de", "@agency.eu")) is found


def test_reports_columns_that_contain_addresses() -> None:
    assert list(ScanQuery("t", ("a", "b", "c"), "").found("0\t3\t1\n")) == [("b", 3), ("c", 1)]
