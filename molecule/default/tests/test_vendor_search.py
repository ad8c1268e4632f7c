# SPDX-License-Identifier: GPL-3.0-or-later
"""Install from a vendor repository, with stub packages that behave like OpenSearch's but are named elasticsearch."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

from testinfra.host import Host

from tests.package_repository import create_key, publish, serve_directory
from trivet.machines.lab import LabState

NAME = "elasticsearch"
OPTIONS = f"/etc/{NAME}/jvm.options"
POSTINST = f'#!/bin/sh -e\ntest "${{#OPENSEARCH_INITIAL_ADMIN_PASSWORD}}" -ge 12\necho edited >>{OPTIONS}\n'
FIELDS = "Maintainer: Trivet <trivet@example.org>\nDescription: stub\n"
PLAY = """
- hosts: trivet_nodes
  gather_facts: false
  tasks:
    - ansible.builtin.include_role: {name: trivet.commerce.search, tasks_from: install_vendor}
"""
APT_FILES = "/etc/apt/sources.list.d/trivet-search.sources /etc/apt/preferences.d/trivet-search"


def repository(folder: Path, version: str) -> str:
    """Create a repository with its own signing key and return the key's fingerprint."""
    files = {
        "DEBIAN/control": f"Package: {NAME}\nVersion: {version}\nArchitecture: all\n{FIELDS}",
        "DEBIAN/conffiles": f"{OPTIONS}\n",
        "DEBIAN/postinst": POSTINST,
        OPTIONS[1:]: f"options of {version}\n",
    }
    for name, text in files.items():
        (path := folder / "tree" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)
    (folder / "pool").mkdir()
    subprocess.run(["dpkg-deb", "--root-owner-group", "--build", folder / "tree", folder / "pool"], check=True)
    fingerprint = create_key(folder / "gnupg")
    publish(folder, folder / "gnupg", "stable")
    return fingerprint


def test_a_package_that_demands_a_password_is_installed_and_upgraded(
    lab: LabState, nodes: list[Host], tmp_path: Path
) -> None:
    node, old, new = nodes[0], "2.19.4", "3.8.0"
    fingerprints = {version: repository(tmp_path / version, version) for version in (old, new)}
    (tmp_path / "play.yml").write_text(PLAY)

    def install(version: str, *keys: str) -> subprocess.CompletedProcess[str]:
        (tmp_path / "keys.asc").write_text("".join((tmp_path / key / "key.asc").read_text() for key in keys))
        variables = {
            "search_engine": NAME,
            "search_version": version,
            "search_repository_source": f"http://127.0.0.1:{port}/{version}",
            "search_repository_key_file": str(tmp_path / "keys.asc"),
            "search_repository_key_fingerprint": ", ".join(fingerprints[key] for key in keys),
        }
        words = ["ansible-playbook", "-i", lab.inventory, tmp_path / "play.yml", "-e", json.dumps(variables)]
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)

    try:
        with serve_directory(tmp_path) as port:
            assert (result := install(old, old)).returncode == 0, result.stdout + result.stderr
            refused = install(new, old)
            output = " ".join((refused.stdout + refused.stderr).split())
            assert refused.returncode != 0 and "Each major version has its own key" in output, output
            assert node.file(OPTIONS).content_string == f"options of {old}\nedited\n"
            assert (result := install(new, old, new)).returncode == 0, result.stdout + result.stderr
            assert node.file(OPTIONS).content_string == f"options of {new}\n"
    finally:
        node.run(f"dpkg --purge {NAME}; rm -f {APT_FILES}")
