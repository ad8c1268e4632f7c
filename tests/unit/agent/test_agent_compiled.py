# SPDX-License-Identifier: GPL-3.0-or-later
"""Byte-compiling the agent's archive."""

from __future__ import annotations

import os
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.unit.power_failure import assert_synced
from trivet.node.agent.compiled import RETAINED_VERSIONS, compile_archive, remove_old_versions
from trivet.node.common.errors import AgentError


def archive(folder: Path, source: str) -> Path:
    path = folder / "agent.pyz"
    with zipfile.ZipFile(path, "w") as content:
        content.writestr("__main__.py", "raise SystemExit")
        content.writestr("trivet/__init__.py", "")
        content.writestr("trivet/agent/__init__.py", "")
        content.writestr("trivet/agent/word.py", source)
    return path


def test_compiled_modules_import_without_their_source(tmp_path: Path) -> None:
    place = tmp_path / "compiled" / "key"
    with assert_synced(place):
        compile_archive(archive(tmp_path, "WORD = 'ready'"), place)
    assert not list(place.rglob("*.py"))
    code = f"import sys; sys.path.insert(0, {str(place)!r}); import trivet.agent.word as w; print(w.WORD, w.__file__)"
    said = subprocess.run([sys.executable, "-I", "-S", "-c", code], capture_output=True, text=True, check=True).stdout
    assert said.split() == ["ready", str(place / "trivet" / "agent" / "word.pyc")]
    assert list(place.parent.iterdir()) == [place]


def test_failed_compilation_leaves_no_files(tmp_path: Path) -> None:
    place = tmp_path / "compiled" / "key"
    with pytest.raises(AgentError, match="cannot compile"):
        compile_archive(archive(tmp_path, "WORD ="), place)
    assert list(place.parent.iterdir()) == []


def test_retains_the_newest_versions(tmp_path: Path) -> None:
    for age in range(RETAINED_VERSIONS + 2):
        (tmp_path / f"key{age}").mkdir()
        os.utime(tmp_path / f"key{age}", (1e9 - age, 1e9 - age))
    remove_old_versions(tmp_path)
    assert sorted(path.name for path in tmp_path.iterdir()) == [f"key{age}" for age in range(RETAINED_VERSIONS)]
