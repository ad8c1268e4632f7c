# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from trivet.containers import image
from trivet.errors import GridError


def ago(days: float) -> str:
    """Return a timestamp in Incus format."""
    return f"{datetime.now(UTC) - timedelta(days=days):%Y-%m-%dT%H:%M:%S.%f}789Z"


@pytest.mark.parametrize(("days", "old"), [(0, False), (30.9, False), (31.1, True)])
def test_an_image_is_outdated_after_a_month(days: float, old: bool) -> None:
    assert image.is_old(ago(days)) is old


def test_uses_an_outdated_image_if_the_mirror_is_unreachable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_root: Path, _recipe: image.Recipe) -> None:
        raise GridError("no mirror")

    monkeypatch.setattr(image, "debian_mirror", lambda: ("http://mirror.test/debian", "http://mirror.test/security"))
    monkeypatch.setattr(image, "CACHE_DIRECTORY", tmp_path)
    monkeypatch.setattr(image, "_build", fail)
    recipe = image.node_image("trixie")
    there = [{"aliases": [{"name": recipe.alias}], "uploaded_at": ago(40)}]
    monkeypatch.setattr(image, "_images", lambda: there)
    said: list[str] = []
    assert image.ensure_image(said.append, recipe) == recipe.alias
    assert "no mirror" in said[-1]
    there.clear()
    with pytest.raises(GridError, match="no mirror"):
        image.ensure_image(said.append, recipe)
