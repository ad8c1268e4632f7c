# SPDX-License-Identifier: GPL-3.0-or-later
"""Access to an application on a node: its databases, logs and cron schedule."""

from __future__ import annotations

import base64
import configparser
import json
import time
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.application.test_instance import GIVEN
from trivet.node.agent.commands import build_parser
from trivet.node.common.errors import AgentError
from trivet.node.services.application import logs, shell
from trivet.node.services.application.cron.command import next_due
from trivet.node.services.application.instance import Mount
from trivet.node.services.application.schedule import Cron

DATABASE = {
    "scheme": "mysql",
    "host": "127.0.0.1",
    "port": 3306,
    "username": "app",
    "password": 'p"w\\d',
    "path": "app",
}
ENDPOINTS = {"database": [DATABASE], "redis": [{"scheme": "redis", "password": "x"}]}
RELATED = replace(
    GIVEN, environment={"MAGENTO_CLOUD_RELATIONSHIPS": base64.b64encode(json.dumps(ENDPOINTS).encode()).decode()}
)


def test_finds_a_database_only_by_relationship_name() -> None:
    known = shell.relationships(RELATED)
    assert shell.database_of(known, "database") == DATABASE
    for name in ("redis", "other"):
        with pytest.raises(AgentError, match=f"no database '{name}' .available: database"):
            shell.database_of(known, name)
    with pytest.raises(AgentError, match="available: none"):
        shell.database_of(shell.relationships(GIVEN), "database")


def test_dump_accepts_tables_together_with_client_options() -> None:
    words = ["application", "database", "--table=a", "--table=b", "dump", "database", "--", "--no-data"]
    args = build_parser("application").parse_args(words)
    assert (args.client, args.table, args.words) == ("dump", ["a", "b"], ["--no-data"])


def test_passes_the_password_to_the_client_unchanged() -> None:
    read = configparser.ConfigParser(interpolation=None)
    read.read_string(shell.client_options(DATABASE))
    quoted = read["client"]["password"]
    # MariaDB removes the quotes and the backslash escapes.
    assert json.loads(quoted) == DATABASE["password"]


def test_lists_application_logs_from_its_mounts(tmp_path: Path) -> None:
    (tmp_path / "var" / "log").mkdir(parents=True)
    (tmp_path / "var" / "log" / "system.log").touch()
    (tmp_path / "var" / "log" / "report.txt").touch()
    mounts = (Mount(f"{tmp_path}/var", "/app/var", shared=True), Mount(f"{tmp_path}/other", "/app/other", shared=True))
    own = logs.app_log_files(replace(GIVEN, mounts=mounts))
    assert own == {"system.log": tmp_path / "var" / "log" / "system.log"}
    assert logs.reader_command("system.log", own, 5, follow=False) == ["tail", "--lines=5", str(own["system.log"])]
    assert "--follow=name" in logs.reader_command("access", own, 5, follow=True)
    with pytest.raises(AgentError, match=r"unknown log '\.\./x' \(available: .*, system\.log"):
        logs.reader_command("../x", own, 5, follow=False)


def test_next_run_is_the_first_due_minute(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time, "localtime", time.gmtime)
    every = {"day": tuple(range(1, 32)), "month": tuple(range(1, 13)), "weekday": tuple(range(7))}
    times = ((30,), (4,), every["day"], every["month"], every["weekday"])
    cron = Cron("nightly", "true", times, any_day=False, timeout_seconds=1, shutdown_seconds=1)
    midnight = 1_798_761_600 // 60
    assert next_due(cron, midnight) == (midnight + 4 * 60 + 30) * 60
    assert next_due(cron, midnight + 4 * 60 + 30) == (midnight + 28 * 60 + 30) * 60
    never = replace(cron, times=((30,), (4,), (31,), (2,), every["weekday"]))
    assert next_due(never, midnight) is None
