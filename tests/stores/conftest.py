# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup repository in a directory, used with the real restic from PATH."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest

from trivet.node.services.backup import repository as module
from trivet.node.services.backup import stored
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.settings import Settings


@pytest.fixture
def settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Settings:
    """Settings for an empty repository, with empty caches."""
    assert shutil.which("restic"), "apt-get install restic (bin/test does it)"
    monkeypatch.setattr(module, "CACHE", tmp_path / "cache")
    monkeypatch.setattr(module, "PRUNE_MARKER", tmp_path / "pruning")
    monkeypatch.setattr(stored, "CACHE_DIRECTORY", tmp_path / "known")
    result = Settings("production", str(tmp_path / "store"), "secret", variables={"PATH": os.environ["PATH"]})
    Repository(result).ensure()
    return result
