# SPDX-License-Identifier: GPL-3.0-or-later
"""A page stays short enough to be read. What bin/docs writes does not count."""

from __future__ import annotations

from pathlib import Path

import pytest
from pages.blocks import MARK
from pages.paths import ROOT

BUDGET = 1700
PAGES = sorted({*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("roles/*/*.md")} - {ROOT / "CHANGELOG.md"})


def words_by_hand(text: str) -> int:
    """Counted as by ``wc -w``."""
    return 0 if text.startswith("<!-- Written by bin/docs") else len(MARK.sub("", text).split())


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_a_page_keeps_its_budget(page: Path) -> None:
    words = words_by_hand(page.read_text(encoding="utf-8"))
    assert words <= BUDGET, "cut the page, or split it by topic"


def test_generated_text_does_not_count() -> None:
    assert words_by_hand("one <!-- bin/docs: ports -->a long table<!-- end --> two") == 2
    assert words_by_hand("<!-- Written by bin/docs -->\nwords") == 0
