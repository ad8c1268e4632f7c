# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup failures are reported, older backups are kept, and the next backup succeeds."""

from __future__ import annotations

import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
from testinfra.host import Host

from trivet.changes.backup.restore import RestoreScope, RestoreTarget, plan
from trivet.errors import RemoteError
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.node.services.backup.catalogue import LATEST, Backup
from trivet.operations import backups as api

pytestmark = pytest.mark.long

SECONDS = 300
SETTINGS = "/etc/trivet/backup.json"
LARGE_BYTES = 500_000
SMALL = "/var/lib/trivet/small"
SLOW, SLOWER = {"database_mib": 400}, {"database_mib": 10}
"""About 40 database files per second, and one per second: slow enough to interrupt the backup."""
PROMPT_SECONDS = 60
CHANGE = f"""
import json, sys
path = "{SETTINGS}"
settings = json.load(open(path))
print(json.dumps({{name: settings[name] for name in json.loads(sys.argv[1])}}))
json.dump(settings | json.loads(sys.argv[1]), open(path, "w"))
"""


class Backups:
    """The lab's backups."""

    def __init__(self, lab: LabState, node: Host) -> None:
        self.environment = load_environment(lab.name)
        self.node = node
        self.repository = json.loads(node.check_output(f"cat {SETTINGS}"))["repository"]

    def create(self) -> Backup:
        """Create a backup, waiting for any running one, such as the automatic first backup."""
        until = time.monotonic() + SECONDS
        while True:
            try:
                return api.create(self.environment, "", anywhere=False, log=print)
            except RemoteError as error:
                if "a backup is already running" not in str(error) or time.monotonic() > until:
                    raise
            time.sleep(2)

    def begin(self, *words: str) -> subprocess.Popen[bytes]:
        """Start `trivet backup create` in a subprocess and wait until the backup is running."""
        runner = subprocess.Popen(["trivet", "backup", "create", self.environment.label, *words])
        self.wait(lambda: runner.poll() is not None or self.working())
        assert runner.poll() is None, "the runner ended before the backup began"
        return runner

    def agent(self, words: str, ahead: str = "+0") -> dict[str, Any]:
        """Run an agent command with the clock shifted by ``ahead`` and return its response."""
        response: dict[str, Any] = json.loads(self.node.check_output(f"faketime -f {ahead} trivet-agent {words}"))
        return response

    def ids(self) -> set[str]:
        return {item["id"] for item in self.agent("backup list")["backups"]}

    def messages(self, ahead: str = "+0") -> str:
        return " ".join(self.agent("backup list", ahead)["told"])

    def working(self) -> bool:
        return "started a backup" in self.messages()

    def fit(self) -> bool:
        # testinfra raises this if SSH cannot reach the node.
        with suppress(RuntimeError):
            result = self.node.run("trivet-agent backup fit")
            return result.succeeded and json.loads(result.stdout)["why"] is None
        return False

    def free(self) -> None:
        """Release the lease of a killed runner, which would otherwise expire after 90 s."""
        if lease := self.agent("lease show")["lease"]:
            self.agent(f"lease release --owner {lease['owner']}")

    def wait(self, what: Callable[[], bool]) -> None:
        until = time.monotonic() + SECONDS
        while not what():
            assert time.monotonic() < until, self.agent("backup list")
            time.sleep(1)

    @contextmanager
    def settings(self, **changed: Any) -> Iterator[None]:
        """Temporarily change the node's backup settings."""
        before = self._set(changed)
        try:
            yield
        finally:
            self._set(before)

    def _set(self, values: dict[str, Any]) -> dict[str, Any]:
        response: dict[str, Any] = json.loads(self.node.check_output("python3 -c %s %s", CHANGE, json.dumps(values)))
        return response


@pytest.fixture(scope="module")
def backups(lab: LabState, nodes: list[Host]) -> Backups:
    """Wait for the automatic first backup. It is listed shortly before its process ends."""
    created = Backups(lab, nodes[0])
    created.node.check_output("apt-get install --quiet=2 faketime")
    created.wait(lambda: bool(created.ids()) and not created.working())
    return created


@pytest.fixture(autouse=True)
def older_ones_stay_and_the_next_is_good(backups: Backups) -> Iterator[None]:
    before = backups.ids()
    yield
    backups.free()
    created = backups.create()
    assert {*before, created.id} <= backups.ids()
    assert not re.search("fail|interrupted", backups.messages())


def test_backup_can_be_stopped(backups: Backups) -> None:
    with backups.settings(**SLOWER):
        runner = backups.begin()
        began = time.monotonic()
        assert api.stop(backups.environment) == [backups.environment.nodes[0].name]
        assert time.monotonic() - began < PROMPT_SECONDS
        assert runner.wait(SECONDS) != 0
    assert "stopped by" in backups.messages()
    assert api.stop(backups.environment) == []


def test_backup_continues_when_the_runner_is_killed(backups: Backups) -> None:
    before = backups.ids()
    with backups.settings(**SLOW):
        runner = backups.begin("--keep", "orphan")
        runner.kill()
        runner.wait()
    backups.wait(lambda: len(backups.ids()) > len(before))
    after = backups.agent("backup list")["backups"]
    assert [item["keep"] for item in after if item["id"] not in before] == ["orphan"]


def test_reports_a_backup_interrupted_by_power_loss(backups: Backups) -> None:
    with backups.settings(**SLOWER):
        runner = backups.begin()
        subprocess.run(["incus", "restart", "--force", backups.environment.nodes[0].name], check=True)
        assert runner.wait(SECONDS) != 0
        backups.wait(backups.fit)
    assert "was interrupted" in backups.messages(ahead="+3m")


def test_clock_set_back_does_not_delay_backups(backups: Backups) -> None:
    before = backups.ids()
    ahead = backups.agent("backup create --owner test", ahead="+1h")["id"]
    # By the current clock, the last backup is one hour in the future.
    backups.node.check_output("systemctl start trivet-backup")
    (created,) = backups.ids() - before - {ahead}
    assert plan(backups.environment, RestoreTarget(RestoreScope.EVERYTHING, moment=LATEST)).backup.id == created
    assert api.delete(backups.environment, [ahead]) == [ahead]
    assert ahead not in backups.ids()


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"password": "not that one"}, "backup_password does not match the backup repository"),
        ({"repository": "rest:http://127.0.0.1:9/"}, "the backup repository (is unreachable|did not respond)"),
        ({"repository": f"{SMALL}/store"}, "the backup repository is full"),
    ],
)
def test_reports_an_unusable_repository(backups: Backups, changed: dict[str, str], message: str) -> None:
    backups.node.check_output(f"mkdir -p {SMALL} && mount -t tmpfs -o size=400k tmpfs {SMALL}")
    try:
        with backups.settings(**changed):
            if SMALL in str(changed):
                backups.agent("backup store")
            with pytest.raises(RemoteError, match=message):
                backups.create()
        assert re.search(message, backups.messages())
    finally:
        backups.node.check_output(f"umount {SMALL}")


@pytest.fixture
def damaged(backups: Backups) -> Iterator[None]:
    """Corrupt each large file of the store throughout: the latest backup may use only a part of it."""
    store = Path(os.environ.get("TRIVET_LABS", "/var/lib/trivet/labs")) / f"backups-of-{backups.environment.label}"
    packs = [path for path in store.rglob("data/*/*") if path.stat().st_size > LARGE_BYTES]
    whole = {path: path.read_bytes() for path in packs}
    for path, content in whole.items():
        corrupt = bytearray(content)
        corrupt[::1024] = bytes(byte ^ 1 for byte in content[::1024])
        path.write_bytes(corrupt)
    yield
    for path, content in whole.items():
        path.write_bytes(content)


def test_damaged_repository_fails_verification_and_a_new_one_passes(backups: Backups, damaged: None) -> None:
    assert not api.verify_backup(backups.environment, "", print)[1].good
    assert "cannot be restored" in backups.messages()
    # The procedure from docs/how-to/backups.md.
    with backups.settings(repository=f"{backups.repository}another"):
        backups.agent("backup store")
        backups.create()
        assert api.verify_backup(backups.environment, "", print)[1].good
        assert "cannot be restored" not in backups.messages()


def test_backs_up_more_tables_than_a_process_may_open_by_default(backups: Backups) -> None:
    tables = "seq --format 'CREATE TABLE t%g (id INT PRIMARY KEY);' 1100"
    backups.node.check_output(f"mariadb -e 'CREATE DATABASE many' && {tables} | mariadb many")
    try:
        assert backups.create().id in backups.ids()
    finally:
        backups.node.check_output("mariadb -e 'DROP DATABASE many'")
