# SPDX-License-Identifier: GPL-3.0-or-later
"""Managing the grid machines from the first one."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path

import pytest

from trivet.branches import host
from trivet.branches.containers import incus_command
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.isolation import rules
from trivet.branches.state import Registry
from trivet.errors import ChangeHalted
from trivet.model.grid import FIRST, Machines

# Nothing listens at this address.
GRID = Machines("grid", "127.0.0.1", {"grid-2": "127.0.0.2"})


def test_fails_fast_on_an_unreachable_machine(tmp_path: Path) -> None:
    members = GridHosts(GRID, tmp_path)
    one = Registry(tmp_path).new("shop", "main", "shops.example", None, member="grid-2")
    assert members.unreachable([one]) == {"grid-2"}
    with pytest.raises(ChangeHalted, match="main runs on grid-2, which is unreachable"):
        members.require_reachable(one)
    one.member = FIRST
    members.require_reachable(one)
    seen = members.statuses()
    assert [item.member for item in seen if item.is_reachable] == [FIRST]


def test_an_evacuated_machine_is_remembered(tmp_path: Path) -> None:
    members = GridHosts(GRID, tmp_path)
    assert members.evacuated() == []
    members.set_evacuated("grid-2", evacuated=True)
    assert [item.member for item in GridHosts(GRID, tmp_path).statuses() if item.evacuated] == ["grid-2"]
    members.set_evacuated("grid-2", evacuated=False)
    assert members.evacuated() == []


def test_old_state_file_defaults_to_the_first_machine(tmp_path: Path) -> None:
    registry = Registry(tmp_path)
    one = registry.new("shop", "main", "shops.example", None)
    later = ("member", "replica", "replicated", "replicated_releases")
    kept = {key: value for key, value in asdict(one).items() if key not in later}
    (tmp_path / f"{one.id}.json").write_text(json.dumps(kept), encoding="utf-8")
    assert registry.get("shop", "main").member == FIRST
    assert incus_command(FIRST) == ("incus",)


def test_single_machine_has_no_rules_for_others() -> None:
    assert rules().count("accept") == 4
    assert "ip saddr" not in rules()


def test_only_the_router_reaches_applications_on_another_machine() -> None:
    lines = [line.strip() for line in rules("192.0.2.1", ["192.0.2.1", "192.0.2.3"]).splitlines()]
    asked = lines.index('ip saddr 192.0.2.1 oifname "trivet-e*" tcp dport 8080 accept')
    assert asked < lines.index('oifname "trivet-e*" reject')
    assert lines.index('iifname "trivet-e*" ip daddr { 192.0.2.1, 192.0.2.3 } reject') > asked


def test_keeps_releases_in_use(tmp_path: Path) -> None:
    for name in ("served", "old"):
        (tmp_path / name).mkdir()
    host.ACTIONS["keep"](str(tmp_path), "served")
    assert [path.name for path in tmp_path.iterdir()] == ["served"]
