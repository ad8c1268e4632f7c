# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitized data for a developer who has only a push key."""

from __future__ import annotations

import gzip
import json
import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.failures.commands import trivet
from tests.failures.store import back_up
from tests.push.clones import cloned
from tests.push.ddev import run_provider
from tests.push.developer import VIEWER, Desk
from tests.templates.edge import until
from trivet.machines.lab import LabState
from trivet.machines.scratch import scratch_database, scratch_image

pytestmark = pytest.mark.piece(number=3)

SEED = """CREATE OR REPLACE TABLE export_note (id INT PRIMARY KEY, note TEXT);
INSERT INTO export_note VALUES (1, 'from seeded@customer.de');
CREATE OR REPLACE VIEW export_notes AS SELECT note FROM export_note;
CREATE TRIGGER export_noted AFTER INSERT ON export_note FOR EACH ROW SET @noted = 1"""
FILES = ("public.txt", "customer/seeded.txt", "downloadable/seeded.txt", "catalog/product/cache/seeded.txt")


@pytest.fixture(scope="module")
def desk(integrated: LabState, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    """A developer who has pushed a rule for a seeded table, after a refresh without it has failed."""
    desk, name = Desk(clone := cloned(integrated, tmp_path_factory.mktemp("export") / "shop")), integrated.name
    trivet("db", "sql", name, SEED)
    script = 'cd pub/media; for file; do mkdir -p "$(dirname "$file")"; echo seeded >"$file"; done'
    trivet("ssh", name, "--", "sh", "-ec", script, "sh", *FILES)
    back_up(integrated)
    code, output = clone.push()
    assert code == 0, output
    code, output = desk.asks("export", "refresh", "production")
    assert code != 0 and "export_note.note (1 rows)" in " ".join(output.split()), output
    code, output = desk.asks("export", "db", "production")
    assert code != 0 and "has been sanitized with the current" in output, output
    rules = clone.folder / ".trivet/cleaning.yaml"
    rules.write_text(rules.read_text().replace("tables:\n", "tables:\n  export_note: {columns: {note: text}}\n"))
    clone.commit()
    for code, output in (clone.push(), desk.asks("export", "refresh", "production")):
        assert code == 0, output
    yield desk
    trivet("db", "sql", name, "DROP VIEW export_notes; DROP TABLE export_note")
    trivet("ssh", name, "--", "rm", *(f"pub/media/{file}" for file in FILES))


@pytest.fixture(scope="module")
def downloads(desk: Desk, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The result of the DDEV provider's three commands."""
    clone, programs = desk.clone, tmp_path_factory.mktemp("bin")
    trivet("project", "init", str(clone.folder), "--ddev", "--grid", f"git@{clone.address}")
    (programs / "ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} {shlex.join(clone.ssh[1:])} "$@"\n')
    (programs / "ssh").chmod(0o755)
    variables = {"PATH": f"{programs}:{os.environ['PATH']}", "SSH_AUTH_SOCK": str(programs / "agent")}
    with subprocess.Popen(["ssh-agent", "-D", "-a", variables["SSH_AUTH_SOCK"]], stdout=subprocess.PIPE) as agent:
        try:
            until(lambda: (programs / "agent").exists())
            subprocess.run(["ssh-add", clone.ssh[2]], env=variables, check=True)
            for name in ("auth_command", "db_pull_command", "files_pull_command"):
                result = run_provider(clone.folder, name, variables)
                assert result.returncode == 0, result.stderr
        finally:
            agent.terminate()
    return clone.folder / ".ddev/.downloads"


@pytest.mark.parametrize("release", ["bookworm", "trixie"])
def test_database_imports_into_mariadb_10_11_and_11_8(downloads: Path, release: str) -> None:
    sql = gzip.decompress((downloads / "db.sql.gz").read_bytes()).decode()
    assert "seeded@" not in sql and "DEFINER=" not in sql
    with scratch_database(print, label="test-export", image=scratch_image(release)) as laptop:
        laptop.sql("CREATE DATABASE db")
        laptop.sql(sql, "db")
        assert laptop.sql("SELECT note FROM export_notes", "db") == "from hidden@example.com\n"
        assert "export_noted" in laptop.sql("SHOW TRIGGERS", "db")


def test_only_public_media_arrive(downloads: Path) -> None:
    assert [name for name in FILES if (downloads / "files" / name).exists()] == ["public.txt"]


def test_exports_are_logged_and_reach_the_controller(desk: Desk, downloads: Path, tmp_path: Path) -> None:
    records = json.loads(desk.asks("activity", "list", "production", "--json")[1])["activities"]
    assert {("export db", "lab"), ("export media", "lab")} <= {
        (item["kind"], item["by"]) for item in records if item["state"] == "done"
    }
    trivet("export", "db", desk.clone.lab.name, "--file", str(tmp_path / "db.sql.gz"))
    assert (tmp_path / "db.sql.gz").read_bytes() == (downloads / "db.sql.gz").read_bytes()


@pytest.mark.parametrize("what", ["db", "media", "refresh"])
def test_viewer_is_refused(desk: Desk, what: str) -> None:
    code, output = desk.asks("export", what, "production", key=VIEWER)
    assert code == 1 and "vera has the role viewer" in output
