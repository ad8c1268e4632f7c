# SPDX-License-Identifier: GPL-3.0-or-later
"""The example of docs/reference/python.md, and the rest of the API on the lab that it creates: `bin/test api`."""

from __future__ import annotations

import gzip
import re
import subprocess
import sys

import pytest

from trivet.api import Environment, Grid
from trivet.errors import RemoteError, TrivetError
from trivet.paths import collection_root, shop_directory

LAB = "example"


@pytest.fixture(scope="module")
def output() -> str:
    command = [sys.executable, collection_root() / "docs/examples/lab.py", shop_directory()]
    result = subprocess.run(command, capture_output=True, text=True, timeout=3000)
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr
    return result.stdout


@pytest.fixture
def shop(output: str) -> Environment:
    return Environment.load(LAB)


def test_the_example_resizes_without_a_failed_request_and_restores(output: str, shop: Environment) -> None:
    assert re.search(r"(?m)^0 of \d{3,} requests failed$", output) and "restored rows: 2" in output
    assert shop.description.size == "12"


def test_run_returns_the_exit_code_and_both_streams(shop: Environment) -> None:
    result = shop.run(["sh", "-c", "pwd; echo problem >&2; exit 3"])
    assert (result.returncode, result.stdout, result.stderr) == (3, "/app\n", "problem\n")
    assert shop.run(["id", "--user"], machine=True).stdout == "0\n"


def test_a_dump_loads_and_can_be_undone(shop: Environment, tmp_path) -> None:
    shop.db.dump(file := tmp_path / "notes.sql.gz", tables=["notes"])
    assert b"CREATE TABLE `notes`" in gzip.decompress(file.read_bytes())
    shop.db.query("INSERT INTO notes VALUES (3)")
    assert shop.db.load(file).tables == 1
    assert shop.db.query("SELECT COUNT(*) FROM notes") == "2\n"
    shop.db.restore_previous()
    assert shop.db.query("SELECT COUNT(*) FROM notes") == "3\n"
    with pytest.raises(RemoteError, match="nonesuch"):
        shop.db.query("SELECT * FROM nonesuch")


def test_a_redeploy_uses_a_variable_that_was_set_through_the_same_object(shop: Environment) -> None:
    assert shop.variables.set("env:GREETING", "hello", sensitive=True)
    shop.redeploy()
    assert shop.run(["printenv", "GREETING"]).stdout == "hello\n"
    assert shop.logs("access", lines=1).lines


def test_the_grid_is_reached_from_the_controller(shop: Environment) -> None:
    grid = Grid(LAB)
    assert [machine["state"] for machine in grid.machines()] == ["up"]
    assert grid.environments()["environments"] == []
    with pytest.raises(TrivetError, match="nonesuch"):
        grid.branch("nonesuch").info()
