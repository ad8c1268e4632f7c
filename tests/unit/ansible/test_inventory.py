# SPDX-License-Identifier: GPL-3.0-or-later
"""Loading real inventories through Ansible, including its connection settings."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.machines.ansible import load_environment

HOSTS = """\
all:
  vars:
    trivet_environment: "{{ stage }}"
    stage: shop
    trivet_domains: ["{{ stage }}.example"]
    trivet_size: "6"
    trivet_gateway_addresses: [192.0.2.21]
  children:
    trivet_nodes:
      hosts:
        shop-1: {ansible_host: "{{ stage }}-1.example", trivet_address: 192.0.2.11, trivet_node_id: 1}
"""


@pytest.fixture
def inventory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("ANSIBLE_CONFIG", raising=False)
    folder = tmp_path / "shop"
    (folder / "group_vars" / "all").mkdir(parents=True)
    (folder / "hosts.yml").write_text(HOSTS)
    monkeypatch.chdir(tmp_path)
    return folder


def test_applies_templates_and_ansible_settings_at_any_verbosity(
    inventory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (inventory.parent / "ansible.cfg").write_text(
        "[defaults]\nverbosity = 2\nremote_user = admin\nprivate_key_file = ~/.ssh/id\n"
        "[ssh_connection]\nssh_common_args = -J bastion\n[sudo_become_plugin]\nflags = -H -n\n"
    )
    monkeypatch.setenv("ANSIBLE_VERBOSITY", "1")
    environment = load_environment(str(inventory))
    node = environment.nodes[0]
    assert (environment.name, environment.domain) == ("shop", "shop.example")
    assert (node.ssh_host, node.address) == ("shop-1.example", "192.0.2.11")
    assert node.variables["ansible_user"] == "admin"
    assert node.variables["ansible_ssh_common_args"] == "-J bastion"
    assert str(node.variables["ansible_ssh_private_key_file"]).endswith("/.ssh/id")
    assert node.variables["ansible_become_flags"] == "-H -n"


@pytest.mark.parametrize("name", ["hosts.yml", "group_vars/all/shop.yml"])
def test_reports_a_yaml_error_with_file_and_line(name: str, inventory: Path) -> None:
    (inventory / name).write_text("a: 1\n b: 2\n")
    with pytest.raises(InputError) as raised:
        load_environment(str(inventory))
    assert raised.value.message.startswith(f"{inventory / name}, line 2: column 3: mapping values are not allowed")


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ("plugin: trivet.commerce.lab\nlab: absent\n", r"no lab 'absent' at \S+ Create it with: trivet lab up absent"),
        ("plugin: no.such.name\n", r"inventory config \S+ specifies unknown plugin 'no.such.name'"),
        ("all: {hosts: 3}\n", r'Invalid "hosts" entry for "all" group, requires a dictionary, found "[^"]+" instead.'),
    ],
    ids=["lab", "plugin", "hosts"],
)
def test_reports_only_the_error_for_the_files_format(inventory, content, reason):
    (inventory / "hosts.yml").write_text(content)
    with pytest.raises(InputError) as raised:
        load_environment(str(inventory))
    assert re.fullmatch(reason, raised.value.message.removeprefix(f"{inventory}/hosts.yml cannot be read: "))


@pytest.mark.parametrize("name", ["more.ini", "more"])
def test_rejects_an_invalid_ini_file_next_to_a_valid_file(inventory, name):
    (inventory / "known_hosts").write_text("[shop-1.example]:2222 ssh-ed25519 AAAA\n")
    assert len(load_environment(str(inventory)).nodes) == 1
    (inventory / name).write_text("[trivet_nodes:vars]\nansible_user admin\nansible_port=2222\n")
    with pytest.raises(InputError) as raised:
        load_environment(str(inventory))
    assert raised.value.message == f"{inventory / name} cannot be read: Expected key=value, got: ansible_user admin"


def test_suggests_a_name_for_a_mistyped_environment(inventory: Path) -> None:
    with pytest.raises(InputError, match=r"unknown environment 'shpo'; did you mean shop\?") as raised:
        load_environment("shpo")
    assert raised.value.next_command is None


def test_rejects_a_name_that_is_both_a_directory_and_a_lab(inventory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    labs = inventory.parent / "labs"
    (labs / "shop" / "inventory").mkdir(parents=True)
    monkeypatch.setenv("TRIVET_LABS", str(labs))
    with pytest.raises(InputError, match="is both a local directory and a lab") as raised:
        load_environment("shop")
    assert raised.value.next_command is not None and "./shop" in raised.value.next_command
    assert load_environment("./shop").name == "shop"
