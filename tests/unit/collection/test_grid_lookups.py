# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the lookups that build the grid machine's inventory and wheels."""

from __future__ import annotations

import importlib.util
from pathlib import Path
from types import ModuleType

import pytest
from ansible.errors import AnsibleError
from ansible.plugins.loader import init_plugin_loader

from trivet.paths import collections_path

ROOT = Path(__file__).resolve().parents[3]
LISTING = {
    "_meta": {
        "hostvars": {
            "n1": {
                "ansible_host": "192.0.2.11",
                "ansible_ssh_private_key_file": "/home/anna/.ssh/id",
                "ansible_ssh_common_args": "-J bastion",
                "trivet_provider": "incus",
                "trivet_lab": "lab",
                "trivet_projects": {"shop": {}},
                "trivet_secrets": {"redis_password": "secret"},
                "template": "{{ ansible_host }}",
                "literal": {"__ansible_unsafe": "{{ not a template }}"},
                "plain": {"__ansible_unsafe": "text"},
            },
            "w1": {"ansible_host": "192.0.2.31"},
            "grid": {"ansible_host": "192.0.2.51"},
        }
    },
    "all": {"children": ["ungrouped", "trivet_nodes", "trivet_web", "trivet_grid"]},
    "trivet_nodes": {"hosts": ["n1"]},
    "trivet_web": {"children": ["trivet_web_serving"]},
    "trivet_web_serving": {"hosts": ["w1"]},
    "trivet_grid": {"hosts": ["grid"]},
}


def lookup(name: str) -> ModuleType:
    init_plugin_loader(collections_path().split(":"))
    spec = importlib.util.spec_from_file_location(name, ROOT / f"plugins/lookup/{name}.py")
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def test_inventory_has_the_nodes_and_the_grid_ssh_settings() -> None:
    inventory = lookup("grid_inventory").build_inventory(LISTING, ["trivet_secrets"], "/key", "/known")["all"]
    assert set(inventory["hosts"]) == {"n1", "w1"}
    assert inventory["children"]["trivet_nodes"]["hosts"] == {"n1": {}}
    assert inventory["children"]["trivet_web"]["children"] == {"trivet_web_serving": {}}
    assert inventory["children"]["trivet_web_serving"]["hosts"] == {"w1": {}}
    node = inventory["hosts"]["n1"]
    assert node["ansible_ssh_private_key_file"] == "/key"
    assert node["ansible_ssh_common_args"] == "-o UserKnownHostsFile=/known -o StrictHostKeyChecking=yes"
    assert node["trivet_provider"] == "none"
    assert not {"trivet_lab", "trivet_projects", "trivet_secrets"} & set(node)


def test_unsafe_strings_are_escaped() -> None:
    node = lookup("grid_inventory").build_inventory(LISTING, [], "/key", "/known")["all"]["hosts"]["n1"]
    assert node["template"] == "{{ ansible_host }}"
    assert node["literal"] == "{% raw %}{{ not a template }}{% endraw %}"
    assert node["plain"] == "text"


def test_wheelhouse_rejects_a_python_older_than_the_controller() -> None:
    with pytest.raises(AnsibleError, match=r"has Python 3\.10, which is older than the controller's"):
        lookup("wheelhouse").LookupModule().run(["3.10"])


def test_wheelhouse_digest_depends_on_source_and_python(tmp_path: Path) -> None:
    module = lookup("wheelhouse")
    for part in module.SOURCE_PATHS:
        path = tmp_path / part
        if "." in part:
            path.write_text("x")
        else:
            path.mkdir(parents=True)
            (path / "file.py").write_text("x")
    first = module.source_digest(tmp_path, "3.11")
    assert module.source_digest(tmp_path, "3.11") == first
    assert module.source_digest(tmp_path, "3.13") != first
    (tmp_path / "src/trivet/file.pyc").write_text("compiled")
    assert module.source_digest(tmp_path, "3.11") == first
    (tmp_path / "src/trivet/file.py").write_text("y")
    assert module.source_digest(tmp_path, "3.11") != first


def test_vault_files_are_recognised_by_their_content(tmp_path: Path) -> None:
    (folder := tmp_path / "group_vars/all").mkdir(parents=True)
    (folder / "mail_password.yml").write_text("$ANSIBLE_VAULT;1.1;AES256\n6162\n")
    (folder / "environment.yml").write_text("trivet_size: 6\n")
    assert lookup("grid_inventory").vault_files(tmp_path) == [folder / "mail_password.yml"]
