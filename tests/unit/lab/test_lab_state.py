# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab's stored state, variables and sizes."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.containers import GridNode
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.inventory import inventory_listing
from trivet.machines.lab import Lab, LabState
from trivet.machines.lab.lab import add_grid_machines, largest_fitting_scale
from trivet.node.specs.debian import DEFAULT, TRIXIE
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.registry import terms_of
from trivet.node.specs.web import PHP_VERSION


def test_state_survives_a_save(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    nodes, web = [GridNode("lab-1", 1, "10.86.3.11")], [GridNode("lab-web-1", 4, "10.86.3.31")]
    state = LabState("lab", 3, "6", nodes, ["10.86.3.21"], web, like="production", scale=0.5, variables={"a_b": 1})
    state.save()
    assert LabState.load("lab") == state
    assert state.machines == nodes + web
    state.builder = GridNode("lab-grid", 231, "10.86.3.251")
    state.save()
    assert LabState.load("lab") == state
    assert state.machines == [*nodes, *web, state.builder]


def test_lab_group_vars_override_copied_variables(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    copied = {"nginx_client_max_body": "1m", "redis_enabled": True, "php_fpm_version": "8.2"}
    state = LabState(
        "lab", 3, "6", [GridNode("lab-1", 1, "10.86.3.11")], ["10.86.3.21"], [], like="x", scale=0.5, variables=copied
    )
    state.save()
    variables = state.inventory / "group_vars"
    (variables / "all").mkdir(parents=True)
    (state.inventory / "lab.yml").write_text("plugin: trivet.commerce.lab\nlab: lab\n", encoding="utf-8")
    # Written by `lab up`, not by the operator.
    (variables / "all" / "common.yml").write_text("php_fpm_version: '8.4'\n", encoding="utf-8")
    (variables / "all" / "own.yml").write_text("nginx_client_max_body: 2m\n", encoding="utf-8")
    (variables / "trivet_nodes.yml").write_text("redis_enabled: false\n", encoding="utf-8")
    (variables / "trivet_web.yml").write_text("php_fpm_version: '8.3'\n", encoding="utf-8")
    found = inventory_listing(state.inventory)["_meta"]["hostvars"]["lab-1"]
    assert {name: found[name] for name in copied} == {
        "nginx_client_max_body": "2m",
        "redis_enabled": False,
        "php_fpm_version": "8.2",
    }


def test_nodes_get_the_labs_debian_release_and_its_defaults(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    nodes, builder = [GridNode("lab-1", 1, "10.86.3.11")], GridNode("lab-grid", 231, "10.86.3.251")
    state = LabState("lab", 3, "6", nodes, ["10.86.3.21"], [], builder, TRIXIE.name, like="x", scale=0.5)
    state.save()
    state.inventory.mkdir()
    (state.inventory / "lab.yml").write_text("plugin: trivet.commerce.lab\nlab: lab\n", encoding="utf-8")
    found = inventory_listing(state.inventory)["_meta"]["hostvars"]
    assert terms_of(found["lab-1"])[PHP_VERSION] == TRIXIE.php
    # The grid machine has its own Debian release.
    assert terms_of(found["lab-grid"])[DEBIAN_RELEASE] == DEFAULT.name


def test_never_removes_grid_machines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    state = LabState("lab", 3, "6", [], [], like="x", scale=0.5)
    for wanted, there in ((0, 0), (1, 1), (3, 3), (1, 3)):
        add_grid_machines(state, wanted)
        assert len(state.grid_machines) == there
    state.save()
    assert [node.name for node in LabState.load("lab").grid_machines] == ["lab-grid", "lab-grid-2", "lab-grid-3"]
    assert len({node.address for node in state.machines}) == 3


def test_rejects_an_unknown_debian_release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    environment = load_environment("integration")
    with pytest.raises(InputError, match="bookworm or trixie, not 'sid'"):
        Lab("lab").up(environment, release="sid")


def test_scales_node_sizes() -> None:
    state = LabState("lab", 3, "6", [], [], like="production", scale=0.5)
    assert state.node_size("6").memory_mib == 1920


def test_scale_is_a_fraction() -> None:
    assert 0 < largest_fitting_scale() <= 1


@pytest.mark.parametrize(("cpus", "gib", "other", "magento"), [(2, 24, 0.5, 1.0), (2, 12, 0.4, 0.8), (8, 64, 1.0, 1.0)])
def test_magento_scale_is_not_limited_by_cpus(monkeypatch, cpus, gib, other, magento):
    monkeypatch.setattr("os.cpu_count", lambda: cpus)
    monkeypatch.setattr("os.sysconf", {"SC_PAGE_SIZE": 2**30, "SC_PHYS_PAGES": gib}.get)
    assert (largest_fitting_scale(), largest_fitting_scale(for_magento=True)) == (other, magento)
