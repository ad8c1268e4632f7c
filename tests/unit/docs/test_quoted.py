# SPDX-License-Identifier: GPL-3.0-or-later
"""The CLI accepts the commands in the docs, and quoted messages exist in the code."""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import Any

import pytest
import typer.main
from pages.paths import ROOT

from trivet.cli.main import app

TRIVET = typer.main.get_command(app)
PAGES = sorted([ROOT / "README.md", *ROOT.glob("docs/tutorial*.md"), *ROOT.glob("docs/how-to/*.md")])


def parse(line: str) -> None:
    print(line)
    words = shlex.split(re.split(r" [<>|]", line)[0], comments=True)
    command: Any = TRIVET
    while hasattr(command, "commands"):
        command = command.commands[words.pop(0)]
    command.make_context(line, words)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_commands_in_code_blocks_parse(page: Path) -> None:
    for line in re.findall(r"(?m)^trivet (.+)", page.read_text().replace("\\\n", "")):
        parse(line)


def test_equivalents_of_magento_cloud_commands_parse() -> None:
    lines = re.findall(r"`trivet ([^`\n]+)", (ROOT / "docs/how-to/move-in.md").read_text())
    assert len(lines) > 30
    for line in lines:
        parse(line)


def test_documented_messages_exist_in_the_code() -> None:
    source = "".join(path.read_text() for path in ROOT.glob("src/**/*.py"))
    messages = re.findall(r"\*([^*\n]+)\*", (ROOT / "docs/how-to/messages.md").read_text())
    assert messages
    assert [message for message in messages if message not in source] == []
