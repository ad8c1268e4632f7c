# SPDX-License-Identifier: GPL-3.0-or-later
"""Atomic file replacement under failures and concurrent writers."""

from __future__ import annotations

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from trivet.machines.ansible.secrets import read_vault, write_vault
from trivet.node.common.atomic import replace_file


def test_a_full_disk_leaves_the_old_file_and_nothing_else(tmp_path, monkeypatch):
    def full(_handle):
        raise OSError("No space left on device")

    replace_file(tmp_path / "file", "old")
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="No space"):
        replace_file(tmp_path / "file", "new")
    assert [path.read_text() for path in tmp_path.iterdir()] == ["old"]


def test_concurrent_writers_do_not_interleave(tmp_path):
    path, texts = tmp_path / ("n" * 255), [str(number) * 100_000 for number in range(40)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda text: replace_file(path, text, 0o660), texts))
    assert path.read_text() in texts
    assert path.stat().st_mode & 0o777 == 0o660


def test_error_names_the_target_file(tmp_path):
    with pytest.raises(FileNotFoundError, match="missing/file"):
        replace_file(tmp_path / "missing/file", "")


def test_secret_is_never_on_disk_during_encryption(tmp_path, monkeypatch):
    run, seen = subprocess.run, []

    def watched(*words, **options):
        seen.extend(path.read_text() for path in folder.iterdir())
        return run(*words, **options)

    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr(subprocess, "run", watched)
    folder, content = tmp_path / "all", {"trivet_secrets": {"key": "Grüße\r\n🔑 "}}
    write_vault(folder / "secrets.yml", content)
    assert read_vault(folder / "secrets.yml") == content
    assert [text[:14] for text in seen] == ["$ANSIBLE_VAULT"]
