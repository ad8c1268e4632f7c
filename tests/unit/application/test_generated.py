# SPDX-License-Identifier: GPL-3.0-or-later
"""Content that a hook generates on one node is distributed to the others in full."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from trivet.node.services.application import generated
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.releases import Store
from trivet.node.specs.application import GENERATED

NAME = "shop-0123456789ab-{}"
TARGET = "/app/pub/static"


@pytest.fixture
def store(tmp_path: Path) -> Store:
    (tmp_path / "volume" / ".trivet").mkdir(parents=True)
    return cast(Store, SimpleNamespace(mount=tmp_path / "volume", directory=tmp_path / "volume" / ".trivet"))


@pytest.fixture
def on_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str, str], Instance]:
    """Return a factory for an instance on a given node, identified by its name suffix."""

    def on(node: str, which: str) -> Instance:
        place = tmp_path / node
        monkeypatch.setattr(generated, "GENERATED", replace(GENERATED, default=place))
        name = NAME.format(which)
        folder = place / name / "pub/static"
        folder.mkdir(parents=True, exist_ok=True)
        mounts = (Mount(str(folder), TARGET, shared=False),)
        return Instance(name, NAME.format("")[:-1], "shop", "root", "", "/", "shop.example", "", mounts)

    return on


def test_distributes_generated_content_to_every_node(store: Store, on_node: Callable[[str, str], Instance]) -> None:
    made = on_node("one", "00000001")
    static = Path(made.mounts[0].source)
    (static / "frontend").mkdir()
    (static / "frontend" / "ünder score.js").write_text("new")
    (static / "DELETING_old").mkdir()
    (static / "link.js").symlink_to("/app/init/pub/static/link.js")
    assert generated.pack(made, store)
    assert not generated.pack(made, store)

    other = on_node("two", "00000001")
    static = Path(other.mounts[0].source)
    (static / "left.js").write_text("of a try before")
    assert generated.fetch(other, store)
    assert sorted(path.name for path in static.iterdir()) == ["_cache", "frontend", "link.js"]
    assert (static / "frontend" / "ünder score.js").read_text() == "new"
    assert not generated.fetch(other, store)
    # All nodes share the directory for files that Magento merges at runtime.
    assert (static / "_cache").readlink().is_relative_to(store.mount)


def test_keeps_the_active_content_if_the_hook_generates_nothing(
    store: Store, on_node: Callable[[str, str], Instance]
) -> None:
    serving = on_node("one", "00000001")
    (Path(serving.mounts[0].source) / "page.css").write_text("serving")
    coming = on_node("one", "00000002")
    generated.seed(coming, serving)
    page = Path(coming.mounts[0].source) / "page.css"
    assert page.read_text() == "serving"
    page.write_text("coming")
    assert (Path(serving.mounts[0].source) / "page.css").read_text() == "serving"


def test_reverted_instance_leaves_no_content(store: Store, on_node: Callable[[str, str], Instance]) -> None:
    made = on_node("one", "00000001")
    generated.pack(made, store)
    assert generated.archived_instances(store) == [made.name]
    generated.remove_archive(made.name, store)
    generated.remove(made.name)
    assert generated.archived_instances(store) == []
    assert not generated.directory_of(made).exists()
