# SPDX-License-Identifier: GPL-3.0-or-later
"""The pages and blocks that bin/docs generates are up to date."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from pages import blocks, commands

ROOT = Path(__file__).resolve().parents[3]


def test_generated_pages_are_up_to_date() -> None:
    completed = subprocess.run(
        [sys.executable, str(ROOT / "bin" / "docs"), "--check"], capture_output=True, text=True, check=False
    )
    assert completed.returncode == 0, completed.stderr


def test_every_role_has_a_page() -> None:
    roles = {path.parent.name for path in (ROOT / "roles").glob("*/defaults")}
    assert {path.stem for path in (ROOT / "docs" / "roles").glob("*.md")} - {"README"} == roles


def test_command_reference_lists_every_command() -> None:
    text = commands.pages()[commands.PATH]
    for command in ("trivet converge", "trivet lab up", "trivet rollout resume", "trivet test chaos"):
        assert f"\n- `{command} " in text
    assert "`trivet upscale ENV --size=SIZE [--plan]" in text
    assert "trivet rotation" not in text and "--contract" not in text


def test_every_role_readme_has_an_example_play() -> None:
    for defaults in (ROOT / "roles").glob("*/defaults"):
        assert f"roles: [trivet.commerce.{defaults.parent.name}]" in (defaults.parent / "README.md").read_text()


def test_fills_inline_and_table_blocks() -> None:
    text = "It took <!-- bin/docs: seconds x -->old<!-- end --> s.\n<!-- bin/docs: table -->\nold\n<!-- end -->\n"
    made = blocks.filled(text, "page.md", {"seconds": lambda what: f"9 {what}", "table": lambda: "a\nb"})
    assert made == (
        "It took <!-- bin/docs: seconds x -->9 x<!-- end --> s.\n<!-- bin/docs: table -->\na\nb\n<!-- end -->\n"
    )
    assert blocks.filled(made, "page.md", {"seconds": lambda what: f"9 {what}", "table": lambda: "a\nb"}) == made


def test_rejects_an_unknown_block() -> None:
    with pytest.raises(blocks.UnknownBlock, match=r"page\.md: nothing"):
        blocks.filled("<!-- bin/docs: nothing --><!-- end -->", "page.md", {})
