# SPDX-License-Identifier: GPL-3.0-or-later
"""Each page and the whole manual stay within their word limits."""

from __future__ import annotations

from pathlib import Path

import pytest
from pages.blocks import MARK
from pages.paths import ROOT

BUDGET = 1700
"""For a page, without its generated text."""
MANUAL_BUDGET = 50_000
"""For all pages but the roles' READMEs, with generated text and markup, as ``wc -w`` counts."""
PAGES = sorted({*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("roles/*/*.md")} - {ROOT / "CHANGELOG.md"})


def words_by_hand(text: str) -> int:
    """Count the words outside generated blocks, as ``wc -w`` does."""
    return 0 if text.startswith("<!-- Written by bin/docs") else len(MARK.sub("", text).split())


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_page_is_within_its_word_limit(page: Path) -> None:
    words = words_by_hand(page.read_text(encoding="utf-8"))
    assert words <= BUDGET, "cut the page, or split it by topic"


def test_manual_is_within_its_word_limit() -> None:
    pages = [page for page in PAGES if not page.is_relative_to(ROOT / "roles")]
    assert sum(len(page.read_text(encoding="utf-8").split()) for page in pages) <= MANUAL_BUDGET


def test_generated_text_does_not_count() -> None:
    assert words_by_hand("one <!-- bin/docs: ports -->a long table<!-- end --> two") == 2
    assert words_by_hand("<!-- Written by bin/docs -->\nwords") == 0
