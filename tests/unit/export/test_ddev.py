# SPDX-License-Identifier: GPL-3.0-or-later
"""The DDEV provider. Its commands run as DDEV runs them, with a fake ssh."""

from __future__ import annotations

import gzip
import io
import os
import subprocess
import tarfile

import pytest
import yaml
from typer.testing import CliRunner

from tests.push.ddev import run_provider
from trivet.api import ddev_files, init_ddev
from trivet.cli.project import app
from trivet.errors import InputError
from trivet.operations.ddev import FILE


@pytest.mark.parametrize(
    ("url", "grid"),
    [
        ("git@grid.example:shop.git", "git@grid.example"),
        ("ssh://git@10.0.0.5:2222/shop", "ssh://git@10.0.0.5:2222"),
        ("alias:shop.git", "alias"),
    ],
)
def test_reads_the_git_remote(tmp_path, url, grid):
    for argv in (["init", "--quiet"], ["remote", "add", "trivet", url]):
        subprocess.run(["git", *argv], cwd=tmp_path, check=True)
    assert CliRunner().invoke(app, ["init", str(tmp_path), "--ddev"]).exit_code == 0
    provider = yaml.safe_load((tmp_path / FILE).read_text())
    assert provider.pop("environment_variables") == {"TRIVET_GRID": grid, "TRIVET_BRANCH": "shop:production"}
    assert set(provider) == {"auth_command", "db_pull_command", "files_pull_command"}
    with pytest.raises(InputError, match="File exists"):
        init_ddev(tmp_path)


@pytest.mark.parametrize(
    ("options", "message"),
    [({}, "no Git remote"), ({"grid": "-v"}, "--grid must be"), ({"grid": "a", "branch": "a b"}, "valid branch")],
)
def test_rejects_bad_input(tmp_path, options, message):
    with pytest.raises(InputError, match=message):
        ddev_files(tmp_path, **options)


@pytest.mark.parametrize(("cut", "code"), [(0, 0), (4, 0), (0, 255)])
def test_pulls_only_complete_transfers(tmp_path, cut, code):
    with tarfile.open(fileobj=(media := io.BytesIO()), mode="w:gz") as archive:
        archive.addfile(tarfile.TarInfo("./a.jpg"), io.BytesIO())
    for name, content in (("db", gzip.compress(b"SELECT 1;")), ("media", media.getvalue())):
        (tmp_path / name).write_bytes(content[: len(content) - cut])
    (tmp_path / "ssh").write_text(f'#!/bin/sh\n[ "$2 $5" = "git@grid production" ] && cat {tmp_path}/$4 && exit {code}')
    (tmp_path / "ssh").chmod(0o755)
    init_ddev(tmp_path, grid="git@grid")
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    is_complete = not (cut or code)
    for name in ("db_pull_command", "files_pull_command"):
        assert (run_provider(tmp_path, name, variables).returncode == 0) == is_complete
    assert (tmp_path / ".ddev/.downloads/db.sql.gz").exists() == is_complete
    assert (tmp_path / ".ddev/.downloads/files/a.jpg").exists()
    assert "ddev auth ssh" in run_provider(tmp_path, "auth_command", variables).stderr
