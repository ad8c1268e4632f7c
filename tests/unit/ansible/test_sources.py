# SPDX-License-Identifier: GPL-3.0-or-later
"""Inventory mistakes that Ansible ignores, such as those in the example sets numbered 25 and up."""

from __future__ import annotations

import logging
import re
from pathlib import Path

import pytest

from trivet.changes.scaling.record import Progress
from trivet.errors import InputError
from trivet.machines.ansible import load_environment, names, sources
from trivet.paths import collection_root

SETS = Path(__file__).parents[1] / "project" / "cloud-files"
HOSTS = "all: {children: {trivet_nodes: {hosts: {a: {ansible_host: 192.0.2.1}}}}}\n"


def refused(inventory: Path, *variables: str) -> list[str]:
    with pytest.raises(InputError) as raised:
        sources.check_sources(inventory, variables)
    return [row.removeprefix(f"{inventory}/") for row in raised.value.message.splitlines()]


def test_reports_a_wrong_encoding_instead_of_missing_nodes() -> None:
    inventory = SETS / "25-hosts-saved-as-ansi"
    with pytest.raises(InputError) as raised:
        load_environment(str(inventory))
    assert raised.value.message.startswith(f"{inventory}/hosts.yml, line 7: column 15: byte 0xFC is not UTF-8")


def test_rejects_an_old_copy_with_different_addresses() -> None:
    (told,) = refused(SETS / "26-an-old-copy-beside-it")
    assert told.startswith("hosts_old.yml, line 6: ansible_host of lamps-1 is 192.168.7.11 here and 10.0.0.11 in hosts")


def test_warns_about_a_variable_set_in_two_files(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    folder = tmp_path / "group_vars" / "all"
    folder.mkdir(parents=True)
    for name in ("environment.yml", "environment_old.yml"):
        (folder / name).write_text("trivet_domains: [a.example]\nmine: 1\n")
    for group in ("trivet_nodes.yml", "trivet_web.yml"):
        (folder.parent / group).write_text("trivet_interface: eth1\n")
    with caplog.at_level(logging.WARNING):
        sources.check_sources(tmp_path, [])
    (warning,) = caplog.messages
    assert warning.endswith("environment_old.yml, line 1: trivet_domains overrides the value in environment.yml")


def test_reports_a_misspelled_variable() -> None:
    inventory = SETS / "27-settings-with-a-typo"
    file = "group_vars/all/environment.yml"
    assert refused(inventory, "trivet_admin_network", "backup_enable", "trivet_size") == [
        f"{file}, line 7: trivet_admin_network: unknown variable; did you mean `trivet_admin_networks`?",
        f"{file}, line 8: backup_enable: unknown variable; did you mean `backup_enabled`?",
        f"{file}, line 9: key `trivet_size` is defined twice (first at line 5); merge the two definitions",
    ]


def test_uses_the_host_name_if_there_is_no_address() -> None:
    environment = load_environment(str(SETS / "28-nodes-named-by-their-address"))
    assert [node.address for node in environment.nodes] == ["10.0.0.11", "10.0.0.12", "10.0.0.13"]


def test_accepts_a_variable_used_by_a_template(tmp_path: Path) -> None:
    (tmp_path / "hosts.yml").write_text(HOSTS + "x: {vars: {backup_enable: true, a: '{{ backup_enable }}'}}\n")
    sources.check_sources(tmp_path, ["backup_enable"])


@pytest.mark.parametrize(
    ("name", "content", "wanted"),
    [
        ("hosts.yml", b"all:\n  hosts:\n    - a\n", "hosts.yml, line 2: `hosts` must be a mapping of `NAME:` keys"),
        ("hosts", b"\xef\xbb\xbf[trivet_nodes]\na\n", "hosts, line 1: begins with a byte order mark"),
        ("hosts.yml", b"all:\n\thosts:\n", "hosts.yml, line 2: column 1: a tab is used for indentation"),
        ("hosts_2", b"[x]\na ansible_host=192.0.2.9 trivet_node_id=1\n", "hosts_2, line 2: ansible_host of a is"),
        ("group_vars/all", b"a: \xff\n", "group_vars/all, line 1: column 4: byte 0xFF"),
    ],
)
def test_reports_mistakes_that_ansible_ignores(tmp_path: Path, name: str, content: bytes, wanted: str) -> None:
    (tmp_path / "00.yml").write_text(HOSTS)
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_bytes(content)
    assert refused(tmp_path)[0].startswith(wanted)


def test_skips_files_that_ansible_skips(tmp_path: Path) -> None:
    (tmp_path / "hosts.yml").write_text(HOSTS)
    for name in ("hosts.yml.bak", "hosts.yml~", ".hosts.yml", "README.md"):
        (tmp_path / name).write_bytes(b"\t\xff")
    vaulted = "trivet_secrets: {a: !vault '$ANSIBLE_VAULT;1.1;AES256 31'}\n"
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars" / "all.yml").write_text(vaulted)
    (tmp_path / "group_vars" / "x.yml").write_text("$ANSIBLE_VAULT;1.1;AES256\n31\n")
    sources.check_sources(tmp_path, ["trivet_secrets"])


def test_every_variable_of_an_environment_is_known() -> None:
    root = collection_root()
    texts = [
        path.read_text(encoding="utf-8")
        for name in ("inventories", "molecule")
        for path in root.glob(f"{name}/**/*.yml")
    ]
    pages = [path.read_text(encoding="utf-8") for path in (root / "docs").rglob("*.md")]
    set_there = {name for text in texts for name in re.findall(r"(?m)^ *([a-z]+_\w+): ", text)}
    documented = {name for page in pages for name in re.findall(r"(?m)^[|-] `(trivet_\w+)`", page)}
    groups = {f"trivet_web_{progress}" for progress in Progress}
    groups |= {"trivet_nodes", "trivet_web", "trivet_grid", "trivet_backup", "trivet_edge"}
    assert names.find_unused_variables((documented | set_there) - groups) == {}
