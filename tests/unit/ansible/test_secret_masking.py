# SPDX-License-Identifier: GPL-3.0-or-later
"""Since ansible-core 2.22, printed output has ``$REDACTED$`` in place of every vaulted value and the vault password."""

import json
import os
import subprocess

import pytest

from trivet.machines.ansible.inventory import inventory_listing
from trivet.machines.ansible.secrets import read_vault, write_vault
from trivet.machines.ansible.settings import ansible_environment, ansible_executable

VAULT = {"trivet_secrets": {"redis_password": "my-shop-password"}, "user": "shop", "flag": 1}
VARIABLES = {"ansible_host": "192.0.2.11", "trivet_domains": ["shop.example"], "trivet_node_id": 1}
PLAY = """
- hosts: localhost
  gather_facts: false
  tasks:
    - ansible.builtin.copy:
        content: "{{ lookup('trivet.commerce.grid_inventory', '/key', '/known').text }}"
        dest: "{{ playbook_dir }}/exported.json"
"""


@pytest.fixture
def inventory(tmp_path, monkeypatch):
    """The vault's password and values also occur in other values."""
    (tmp_path / "password").write_text("password\n")
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", str(tmp_path / "password"))
    write_vault(tmp_path / "inventory/group_vars/all/secrets.yml", VAULT)
    (tmp_path / "inventory/hosts.yml").write_text(json.dumps({"trivet_nodes": {"hosts": {"shop-1": VARIABLES}}}))
    return tmp_path / "inventory"


def test_vault_is_read_unchanged(inventory):
    path = inventory / "group_vars/all/secrets.yml"
    encrypted = path.read_bytes()
    assert read_vault(path) == VAULT
    assert path.read_bytes() == encrypted


def test_inventory_is_read_unchanged(inventory):
    assert inventory_listing(inventory)["_meta"]["hostvars"]["shop-1"].items() >= (VARIABLES | VAULT).items()


@pytest.mark.slow
def test_inventory_is_exported_to_the_grid_machine_unchanged(inventory, tmp_path):
    (tmp_path / "play.yml").write_text(PLAY)
    command = [ansible_executable("ansible-playbook"), "--inventory", inventory, tmp_path / "play.yml"]
    subprocess.run(command, env=os.environ | ansible_environment(), stdin=subprocess.DEVNULL, check=True)
    exported = json.loads((tmp_path / "exported.json").read_text())["all"]["hosts"]["shop-1"]
    assert exported.items() >= VARIABLES.items()
    assert not exported.keys() & VAULT.keys()
