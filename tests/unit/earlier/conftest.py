# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives each test a copy of the stored files that it opens."""

from __future__ import annotations

import shutil
import time
from pathlib import Path

import pytest

from tests.unit.earlier.fixtures import NOW, STORED, directories_of, matching
from trivet.node.services.application import releases


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if hasattr(metafunc.function, "opens"):
        sources = directories_of(metafunc.definition.path.stem.removeprefix("test_"))
        metafunc.parametrize("stored", sources, indirect=True, ids=lambda path: path.relative_to(STORED).parts[0])


@pytest.fixture
def stored(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Copy the files named by ``@opens``, and set the clock to when they were written."""
    source, copy = request.param, tmp_path / "stored"
    for path in matching(source, *request.function.opens):
        (copy / path.relative_to(source)).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, copy / path.relative_to(source))
    monkeypatch.delenv("TRIVET_VAULT_PASSWORD_FILE", raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(copy / "config"))
    monkeypatch.setenv("TRIVET_LABS", str(copy / "labs"))
    monkeypatch.setenv("TRIVET_RELEASES", str(copy / "grid/releases"))
    for kind in ("CACHE", "STATE"):
        monkeypatch.setenv(f"XDG_{kind}_HOME", str(tmp_path / kind))
    monkeypatch.setattr(time, "time", lambda: NOW)
    monkeypatch.setattr(releases, "is_mounted", lambda path: True)
    return copy
