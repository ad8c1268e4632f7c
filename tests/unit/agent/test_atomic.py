# SPDX-License-Identifier: GPL-3.0-or-later
"""A file is replaced whole, whatever fails and however many write."""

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


def test_writers_at_once_do_not_mix(tmp_path):
    path, texts = tmp_path / ("n" * 255), [str(number) * 100_000 for number in range(40)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda text: replace_file(path, text, 0o660), texts))
    assert path.read_text() in texts
    assert path.stat().st_mode & 0o777 == 0o660


def test_an_error_names_the_file_that_was_meant(tmp_path):
    with pytest.raises(FileNotFoundError, match="missing/file"):
        replace_file(tmp_path / "missing/file", "")


def test_a_secret_is_in_no_file_while_it_is_encrypted(tmp_path, monkeypatch):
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
