# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from trivet.branches.state import ACTIVE, CREATING, Registry
from trivet.errors import InputError


@pytest.fixture
def registry(tmp_path: Path) -> Registry:
    return Registry(tmp_path / "environments")


def test_each_environment_gets_its_own_subnet(registry: Registry) -> None:
    with ThreadPoolExecutor(max_workers=8) as pool:
        made = list(pool.map(lambda n: registry.new("shop", f"b{n}", "shops.example", None), range(20)))
    assert len({item.index for item in made}) == 20
    assert len({item.bridge for item in made}) == 20
    assert all(len(item.bridge) <= 15 for item in made)


def test_reuses_a_freed_subnet(registry: Registry) -> None:
    first = registry.new("shop", "one", "shops.example", None)
    registry.new("shop", "two", "shops.example", None)
    registry.remove(first)
    assert registry.new("shop", "three", "shops.example", None).index == first.index


def test_only_a_copy_shares_the_secrets_of_its_parent(registry: Registry) -> None:
    parent = registry.new("shop", "main", "shops.example", None)
    copy = registry.new("shop", "feature", "shops.example", parent)
    stranger = registry.new("outlet", "main", "shops.example", None)
    assert copy.secrets == parent.secrets and copy.parent == "main"
    assert not set(stranger.secrets.values()) & set(parent.secrets.values())


def test_secrets_are_private(registry: Registry) -> None:
    made = registry.new("shop", "main", "shops.example", None)
    told = json.dumps(made.to_dict())
    assert all(secret not in told for secret in made.secrets.values())
    files = list(registry.directory.glob("*.json"))
    assert [file.stat().st_mode & 0o777 for file in files] == [0o600]


def test_saved_state_round_trips(registry: Registry) -> None:
    made = registry.new("shop", "feature/x", "shops.example", None)
    assert made.state == CREATING
    made.state, made.release, made.services = ACTIVE, "store-1234567890ab", {"database": "mysql"}
    registry.save(made)
    assert registry.get("shop", "feature/x") == made
    assert registry.list() == [made] and registry.list("outlet") == []


def test_unreadable_file_does_not_hide_the_others(registry: Registry) -> None:
    one, two = (registry.new("shop", name, "shops.example", None) for name in ("one", "two"))
    path = registry.directory / f"{two.id}.json"
    path.write_text(path.read_text()[:-20])
    assert registry.list() == [one]
    assert list(registry.damaged()) == [path] and f"{path} cannot be read" in registry.damaged()[path]
    assert registry.new("shop", "three", "shops.example", None).index not in (one.index, two.index)
    with pytest.raises(InputError, match=r"cannot be read"):
        registry.get("shop", "two")


def test_reads_files_of_a_newer_version(registry: Registry) -> None:
    one = registry.new("shop", "one", "shops.example", None)
    path = registry.directory / f"{one.id}.json"
    path.write_text(json.dumps({**json.loads(path.read_text()), "of_a_later_trivet": 1}))
    assert registry.list() == [one] and not registry.damaged()


def test_unknown_branch_error_lists_the_available_ones(registry: Registry) -> None:
    registry.new("shop", "main", "shops.example", None)
    with pytest.raises(InputError, match="shop has no environment nope; available: main"):
        registry.get("shop", "nope")


def test_error_names_the_damaged_file(registry: Registry) -> None:
    registry.new("shop", "main", "shops.example", None)
    file = next(registry.directory.glob("*.json"))
    file.write_text("{", encoding="utf-8")
    with pytest.raises(InputError, match=file.name):
        registry.find("shop", "main")


def test_lock_is_exclusive_and_removal_leaves_no_files(registry: Registry) -> None:
    inside, most = 0, 0

    def come_and_go(_number: int) -> None:
        nonlocal inside, most
        with registry.lock("shop", "main"):
            inside += 1
            most = max(most, inside)
            registry.remove(registry.new("shop", "main", "shops.example", None))
            time.sleep(0.001)
            inside -= 1

    with ThreadPoolExecutor(max_workers=8) as pool:
        list(pool.map(come_and_go, range(40)))
    assert most == 1
    assert list(registry.directory.iterdir()) == []
