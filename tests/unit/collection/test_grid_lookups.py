# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the lookups that build the grid machine's inventory and wheels."""

from __future__ import annotations

import zipfile
from pathlib import Path

import pytest
from ansible.errors import AnsibleError

from tests.lookups import lookup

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


PACKAGES = {
    "trivet-1": ["engine", "Web.Server[fast]; extra == 'console'", "linter; extra == 'dev'"],
    "engine-12": ["backport; python_version < '3.13'"],
    "engine-15": ["successor; python_version >= '3.14'"],
    "web_server-1": ["engine", "speedup; extra == 'fast'"],
    **{f"{name}-1": [] for name in ("backport", "successor", "speedup", "linter")},
}
LOCK = """
engine==12 ; python_full_version < '3.13'
engine==15 ; python_full_version >= '3.13'
web-server==1
backport==1 ; python_full_version < '3.13'
successor==1 ; python_full_version >= '3.14'
speedup==1
linter==1
"""


@pytest.fixture
def wheels(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a directory with a Trivet wheel. pip finds the other packages in a local index."""
    for package, requirements in PACKAGES.items():
        name, version = package.split("-")
        (directory := tmp_path / ("wheels" if name == "trivet" else "index")).mkdir(exist_ok=True)
        metadata = ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}"]
        metadata += [f"Requires-Dist: {requirement}" for requirement in requirements]
        with zipfile.ZipFile(directory / f"{package}-py3-none-any.whl", "w") as wheel:
            wheel.writestr(f"{package}.dist-info/METADATA", "\n".join(metadata))
            wheel.writestr(f"{package}.dist-info/WHEEL", "Wheel-Version: 1.0\nTag: py3-none-any")
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(tmp_path / "index"))
    return tmp_path / "wheels"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("python", "specific"),
    [("3.11", {"engine-12", "backport-1"}), ("3.13.5", {"engine-15"}), ("3.16", {"engine-15", "successor-1"})],
)
def test_wheelhouse_has_the_dependencies_of_the_target_python(wheels: Path, python: str, specific: set[str]) -> None:
    (lock := wheels.with_name("lock")).write_text(LOCK)
    lookup("wheelhouse").download_dependencies(wheels, lock, python)
    downloaded = {path.name.removesuffix("-py3-none-any.whl") for path in wheels.iterdir()}
    assert downloaded == {"trivet-1", "web_server-1", "speedup-1", *specific}


def test_wheelhouse_reports_a_dependency_that_is_not_locked(wheels: Path) -> None:
    (lock := wheels.with_name("lock")).write_text("engine==12")
    with pytest.raises(AnsibleError, match=r"has no version of web-server for Python 3\.11"):
        lookup("wheelhouse").download_dependencies(wheels, lock, "3.11")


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
