# SPDX-License-Identifier: GPL-3.0-or-later
"""Adding the new nodes to generated and hand-written inventories, and removing them again."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.unit.grow.shops import GATEWAYS, REQUEST, one_node
from trivet.changes.grow import inventory
from trivet.changes.grow.inventory import (
    NODES_FILE,
    SETTINGS_FILE,
    add_nodes,
    remove_nodes,
    with_new_nodes,
    with_variables,
)
from trivet.changes.grow.planner import draft_plan
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, inventory_files

LIST = '["10.0.0.21", "10.0.0.22", "10.0.0.23"]'
HOSTS = """\
all:
  vars:
    trivet_environment: shop
    trivet_domains: [shop.example]
    trivet_size: "6"
    trivet_gateway_mode: direct
  children:
    trivet_nodes:
      hosts:
        shop-1:
          ansible_host: 10.0.0.11
          trivet_node_id: 1
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in ("HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop").mkdir()
    return tmp_path / "shop"


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(text.encode())


def read(folder: Path) -> dict[str, str]:
    return {str(path.relative_to(folder)): path.read_bytes().decode() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("", f"x: {LIST}\n"),
        ("---\n", f"---\nx: {LIST}\n"),
        ("# x: [1]", f"# x: [1]\nx: {LIST}\n"),
        ("a: 1", f"a: 1\nx: {LIST}\n"),
        ("x: [1]", f"x: {LIST}"),
        ("# before\nx: [1]  # beside\n# after\nb: 2\n", f"# before\nx: {LIST}  # beside\n# after\nb: 2\n"),
        ("x:\n  - 1\n  - 2\n\n# about b\nb: 2\n", f"x: {LIST}\n\n# about b\nb: 2\n"),
        ("x:\n- 1  # beside\nb: 2", f"x: {LIST}  # beside\nb: 2"),
        ("x: [1,\n    2]\nb: 2\n", f"x: {LIST}\nb: 2\n"),
        ("x:\nb: 2\n", f"x: {LIST}\nb: 2\n"),
        ("'x': []\n", f"x: {LIST}\n"),
        ("a:\n  x: 1\nxx: 2\n", f"a:\n  x: 1\nxx: 2\nx: {LIST}\n"),
        ("\ufeff# Größe €\nx: 1\n", f"\ufeff# Größe €\nx: {LIST}\n"),
        ("x:\r\n  - 1\r\nb: 2\r\n", f"x: {LIST}\r\nb: 2\r\n"),
        ("a: !vault |\n  $ANSIBLE_VAULT;1.1\n  61\nx: 1\n", f"a: !vault |\n  $ANSIBLE_VAULT;1.1\n  61\nx: {LIST}\n"),
    ],
)
def test_setting_a_variable_keeps_all_other_text(before: str, after: str) -> None:
    assert with_variables(before, {"x": GATEWAYS}) == after
    assert with_variables(after, {"x": GATEWAYS}) == after


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("a: 1\n", "a: 1\n"),
        ("a: 1\nx: [1]", "a: 1\n"),
        ("a: 1\nx:\n  - 1\n  - 2\n# about b\nb: 2\n", "a: 1\n# about b\nb: 2\n"),
        ("x: 1  # beside\r\nb: 2\r\n", "b: 2\r\n"),
    ],
)
def test_none_removes_a_variable(before: str, after: str) -> None:
    assert with_variables(before, {"x": None}) == after


def test_encrypted_settings_are_left_alone(folder: Path) -> None:
    environment = one_node(folder)
    plan = draft_plan(environment, REQUEST)
    write(folder, files := {"hosts.yml": HOSTS, SETTINGS_FILE: "$ANSIBLE_VAULT;1.1;AES256\n6162\n6364\n"})
    with pytest.raises(InputError, match="encrypted"):
        add_nodes(environment, plan)
    assert read(folder) == files


def add_without_ansible(folder: Path, patch: pytest.MonkeyPatch) -> None:
    environment = one_node(folder)
    plan = draft_plan(environment, REQUEST)
    patch.setattr(inventory, "load_environment", lambda path: with_new_nodes(environment, plan))
    add_nodes(environment, plan)


def test_windows_line_endings_are_kept(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write(folder, {SETTINGS_FILE: "# Ours.\r\ntrivet_gateway_mode: direct\r\n"})
    add_without_ansible(folder, monkeypatch)
    expected = f'# Ours.\r\ntrivet_gateway_mode: "arp"\r\ntrivet_gateway_addresses: {LIST}\r\n'
    assert read(folder)[SETTINGS_FILE] == expected


def test_linked_settings_stay_linked_and_private(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    target = folder.with_name("settings.yml")
    target.write_text("trivet_gateway_mode: direct\n")
    target.chmod(0o600)
    (folder / SETTINGS_FILE).parent.mkdir(parents=True)
    (folder / SETTINGS_FILE).symlink_to(target)
    add_without_ansible(folder, monkeypatch)
    assert (folder / SETTINGS_FILE).is_symlink() and target.stat().st_mode & 0o777 == 0o600
    assert yaml.safe_load(target.read_text())["trivet_gateway_addresses"] == GATEWAYS


def test_inventory_of_init_grows_and_returns_to_one_node(folder: Path) -> None:
    request = InventoryRequest(EnvironmentKind.PRODUCTION, "shop", ["10.0.0.11"], [], ["shop.example"], user="admin")
    write(folder, files := inventory_files(request))
    before = load_environment(str(folder))
    plan = draft_plan(before, REQUEST)
    grown = add_nodes(before, plan)
    assert [(node.name, node.login, node.address) for node in grown.nodes] == [
        ("shop-1", "admin@10.0.0.11", "10.0.0.11"),
        ("shop-2", "admin@10.0.0.12", "10.0.0.12"),
        ("shop-3", "admin@c.example", "10.0.0.13"),
    ]
    assert grown == with_new_nodes(before, plan) and grown.gateways == tuple(GATEWAYS)
    # A resumed run repeats the step.
    written = read(folder)
    assert written.keys() - files.keys() == {NODES_FILE}
    assert add_nodes(grown, plan) == grown and read(folder) == written
    assert remove_nodes(grown, plan) == before
    assert {name: text.replace('"direct"', "direct") for name, text in read(folder).items()} == files


def test_variables_in_the_hosts_file_are_overridden(folder: Path) -> None:
    write(folder, {"hosts.yml": HOSTS.replace("\n", "\r\n").rstrip()})
    environment = one_node(folder)
    plan = draft_plan(environment, REQUEST)
    grown = add_nodes(environment, plan)
    assert grown.gateways == tuple(GATEWAYS)
    assert remove_nodes(grown, plan) == environment
    assert read(folder)["hosts.yml"] == HOSTS.replace("\n", "\r\n").rstrip()


def test_nothing_is_written_if_a_host_variable_takes_precedence(folder: Path) -> None:
    write(folder, files := {"hosts.yml": f"{HOSTS}          trivet_gateway_mode: direct\n", SETTINGS_FILE: "# Ours."})
    environment = one_node(folder)
    with pytest.raises(InputError, match="cannot update") as raised:
        add_nodes(environment, draft_plan(environment, REQUEST))
    assert "trivet_gateway_mode" in raised.value.next_command
    assert read(folder) == files


def test_new_nodes_get_the_login_that_the_plan_checked(folder: Path) -> None:
    write(folder, {"hosts.yml": f"{HOSTS}          ansible_user: admin\n          ansible_port: 2222\n"})
    environment = one_node(folder, ansible_user="admin", ansible_port=2222)
    grown = add_nodes(environment, draft_plan(environment, REQUEST))
    assert [(node.login, node.variables.get("ansible_port")) for node in grown.nodes[1:]] == [
        ("admin@10.0.0.12", 2222),
        ("admin@c.example", 2222),
    ]
