# SPDX-License-Identifier: GPL-3.0-or-later
"""Every YAML file of the roles and playbooks has the same header."""

from __future__ import annotations

from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def test_files_start_with_a_document_marker_and_the_license() -> None:
    files = [path for folder in ("roles", "playbooks", "meta") for path in (ROOT / folder).rglob("*.yml")]
    assert files
    header = "---\n# SPDX-License-Identifier: GPL-3.0-or-later\n"
    assert [path for path in files if not path.read_text(encoding="utf-8").startswith(header)] == []
