# SPDX-License-Identifier: GPL-3.0-or-later
"""Inventories, plays and programs written for 7ef5897 still work, or get a message with the new name."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from trivet import errors
from trivet.changes.run.events import RunStarted, StepStarted
from trivet.chaos.scenarios import select_scenarios
from trivet.machines.ansible import load_environment, names, sources
from trivet.machines.ansible.settings import ansible_environment, ansible_executable
from trivet.node.agent import commands
from trivet.node.specs import deprecated
from trivet.node.specs.files import MOUNT
from trivet.paths import collection_root

EARLIER = Path(__file__).parents[2] / "stored" / "7ef5897"
ROLES = collection_root() / "roles"
PLAY = """
- hosts: production-1
  vars: {mariadb_galera_max_connections: 700, glusterfs_cache_mib: 64}
  tasks:
    - debug: {msg: "{{ query('trivet.commerce.former_names') | map(attribute='message') | join('; ') }}."}
    - set_fact: {ansible_facts: {processor_nproc: 2, memtotal_mb: 4096}}
    - include_role: {name: trivet.commerce.mariadb_galera, tasks_from: validate}
    - debug: {msg: "got {{ database_max_connections }} {{ lookup('trivet.commerce.contract', 'database_port') }}"}
    - include_role: {name: trivet.commerce.nginx, tasks_from: drain}
"""


@pytest.fixture
def inventory(tmp_path: Path) -> Path:
    folder = Path(shutil.copytree(EARLIER / "inventory", tmp_path / "production"))
    (folder / "group_vars" / "all" / "own.yml").write_text(
        "mariadb_galera_port: 3310\nglusterfs_mount: /srv/elsewhere\nelasticsearch_cpus: 1\nfiles_cache_mib: 16\n"
    )
    (folder / "host_vars").mkdir()
    (folder / "host_vars" / "production-2.yml").write_text("elasticsearch_cpus: 2\nglusterfs_cache_mib: 8\n")
    return folder


def test_every_removed_role_variable_is_listed_as_deprecated() -> None:
    current = {name for path in ROLES.glob("*/defaults/main.yml") for name in yaml.safe_load(path.read_text())}
    removed = set((EARLIER / "role-variables.txt").read_text().split()) - current
    assert removed <= deprecated.VARIABLES
    assert not current & deprecated.VARIABLES
    successors = {name.partition(".")[0] for name in (deprecated.RENAMED | deprecated.MERGED).values()}
    assert successors <= current | names.TOPOLOGY_VARIABLES


def test_an_inventory_keeps_its_values(inventory: Path, caplog: pytest.LogCaptureFixture) -> None:
    environment = load_environment(str(inventory))
    assert environment.domains == ("shop.example",)
    assert environment.terms[MOUNT] == Path("/srv/elsewhere")
    assert [node.variables["search_cpus"] for node in environment.nodes] == [1, 2, 1]
    assert [node.variables["files_cache_mib"] for node in environment.nodes] == [16, 16, 16]
    assert "own.yml, line 1: mariadb_galera_port was renamed to `database_port`\n" in caplog.text
    assert "`files_cache_mib`; the new name is also set and takes precedence" in caplog.text


@pytest.mark.parametrize(("file", "head", "row"), [("all.yml", "---", "{}: 1"), ("hosts", "[all:vars]", "{}=1")])
def test_deprecated_variables_warn_and_are_not_rejected_as_typos(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, file: str, head: str, row: str
) -> None:
    variables = sorted(deprecated.VARIABLES)
    (tmp_path / file).write_text("\n".join([head, *map(row.format, variables)]))
    sources.check_sources(tmp_path, variables)
    expected = [
        f"warning: {tmp_path / file}, line {line}: {deprecated.fate(name)}" for line, name in enumerate(variables, 2)
    ]
    assert caplog.messages == expected


def test_keeps_user_configured_vars_plugins(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ANSIBLE_VARS_ENABLED", "host_group_vars,community.sops.sops")
    assert ansible_environment()["ANSIBLE_VARS_ENABLED"].startswith("host_group_vars,community.sops.sops,")


def test_play_can_use_deprecated_roles_and_variables(inventory: Path, tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(PLAY)
    output = subprocess.run(
        [ansible_executable("ansible-playbook"), "--connection", "local", "-i", inventory, tmp_path / "play.yml"],
        env=os.environ | ansible_environment(),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    ).stdout
    assert '"mariadb_galera_max_connections was renamed to `database_max_connections`."' in output
    assert "got 700 3310" in output, output
    assert "`trivet-agent drain`" in output
    assert "failed=1" in output


@pytest.mark.parametrize("role", deprecated.ROLES)
def test_task_files_of_deprecated_roles_import_existing_ones(role: str) -> None:
    tasks = [yaml.safe_load(path.read_text())[0] for path in (ROLES / role / "tasks").iterdir()]
    for target in (task["ansible.builtin.import_role"] for task in tasks):
        name = target["name"].removeprefix("trivet.commerce.")
        assert name in (deprecated.ROLES[role], "former_names")
        assert (ROLES / name / "tasks" / f"{target.get('tasks_from', 'main')}.yml").is_file()


def test_a_listener_reads_events_as_dictionaries() -> None:
    started = RunStarted("j", "restart", {"nodes": []})
    assert (started["event"], started.get("node"), "nodes" in started) == ("plan", None, True)
    assert json.dumps({**StepStarted("drain", "a")}) == '{"event": "step begins", "step": "drain", "node": "a"}'


def test_deprecated_error_names_are_aliases() -> None:
    assert errors.RotationHalted is errors.ScalingHalted is errors.ChangeHalted
    assert errors.RotationStopped is errors.ScalingStopped is errors.ChangeStopped
    assert errors.LabError is errors.GridError


@pytest.mark.parametrize(("word", "command"), [("galera", "database"), ("gluster", "files")])
def test_agent_accepts_deprecated_commands(word: str, command: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="0"):
        commands.dispatch([word, "--help"])
    assert f"trivet-agent {command}" in capsys.readouterr().out
    assert commands.build_parser("session").parse_args(["session", word]).load == [command]


def test_chaos_tests_accept_a_deprecated_scenario_name() -> None:
    assert [item.name for item in select_scenarios(["glusterfs-split-brain"])] == ["files-split-brain"]
