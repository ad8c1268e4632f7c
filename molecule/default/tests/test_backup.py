# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups that cannot be made or read: each is told, the older ones stay, and the next one is good."""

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
"""Forty files of the database a second, and one: it is not made before somebody breaks it off."""
PROMPT_SECONDS = 60
CHANGE = f"""
import json, sys
path = "{SETTINGS}"
settings = json.load(open(path))
print(json.dumps({{name: settings[name] for name in json.loads(sys.argv[1])}}))
json.dump(settings | json.loads(sys.argv[1]), open(path, "w"))
"""


class Backups:
    """Those of the lab."""

    def __init__(self, lab: LabState, node: Host) -> None:
        self.environment = load_environment(lab.name)
        self.node = node
        self.repository = json.loads(node.check_output(f"cat {SETTINGS}"))["repository"]

    def create(self) -> Backup:
        """Make one, once that is over which a new store gets by itself."""
        until = time.monotonic() + SECONDS
        while True:
            try:
                return api.create(self.environment, "", anywhere=False, log=print)
            except RemoteError as error:
                if "a backup is already running" not in str(error) or time.monotonic() > until:
                    raise
            time.sleep(2)

    def begin(self, *words: str) -> subprocess.Popen[bytes]:
        """A runner of its own, which has come so far that a backup is being made."""
        runner = subprocess.Popen(["trivet", "backup", "create", self.environment.label, *words])
        self.wait(lambda: runner.poll() is not None or self.working())
        assert runner.poll() is None, "the runner ended before the backup began"
        return runner

    def agent(self, words: str, ahead: str = "+0") -> dict[str, Any]:
        """What the node's agent answers, by a clock that is ahead."""
        found: dict[str, Any] = json.loads(self.node.check_output(f"faketime -f {ahead} trivet-agent {words}"))
        return found

    def ids(self) -> set[str]:
        return {item["id"] for item in self.agent("backup list")["backups"]}

    def told(self, ahead: str = "+0") -> str:
        return " ".join(self.agent("backup list", ahead)["told"])

    def working(self) -> bool:
        return "started a backup" in self.told()

    def fit(self) -> bool:
        # testinfra's word for a node that SSH does not reach.
        with suppress(RuntimeError):
            result = self.node.run("trivet-agent backup fit")
            return result.succeeded and json.loads(result.stdout)["why"] is None
        return False

    def free(self) -> None:
        """Take back the lease of a runner that is dead; it would end after 90 s."""
        if lease := self.agent("lease show")["lease"]:
            self.agent(f"lease release --owner {lease['owner']}")

    def wait(self, what: Callable[[], bool]) -> None:
        until = time.monotonic() + SECONDS
        while not what():
            assert time.monotonic() < until, self.agent("backup list")
            time.sleep(1)

    @contextmanager
    def settings(self, **changed: Any) -> Iterator[None]:
        """Have other settings on the node for a time."""
        before = self._set(changed)
        try:
            yield
        finally:
            self._set(before)

    def _set(self, values: dict[str, Any]) -> dict[str, Any]:
        found: dict[str, Any] = json.loads(self.node.check_output("python3 -c %s %s", CHANGE, json.dumps(values)))
        return found


@pytest.fixture(scope="module")
def backups(lab: LabState, nodes: list[Host]) -> Backups:
    """The first one is made by itself; it is listed shortly before its node is through with it."""
    made = Backups(lab, nodes[0])
    made.node.check_output("apt-get install --quiet=2 faketime")
    made.wait(lambda: bool(made.ids()) and not made.working())
    return made


@pytest.fixture(autouse=True)
def older_ones_stay_and_the_next_is_good(backups: Backups) -> Iterator[None]:
    before = backups.ids()
    yield
    backups.free()
    made = backups.create()
    assert {*before, made.id} <= backups.ids()
    assert not re.search("fail|interrupted", backups.told())


def test_one_can_be_stopped(backups: Backups) -> None:
    with backups.settings(**SLOWER):
        runner = backups.begin()
        began = time.monotonic()
        assert api.stop(backups.environment) == [backups.environment.nodes[0].name]
        assert time.monotonic() - began < PROMPT_SECONDS
        assert runner.wait(SECONDS) != 0
    assert "stopped by" in backups.told()
    assert api.stop(backups.environment) == []


def test_it_goes_on_when_the_runner_is_killed(backups: Backups) -> None:
    before = backups.ids()
    with backups.settings(**SLOW):
        runner = backups.begin("--keep", "orphan")
        runner.kill()
        runner.wait()
    backups.wait(lambda: len(backups.ids()) > len(before))
    after = backups.agent("backup list")["backups"]
    assert [item["keep"] for item in after if item["id"] not in before] == ["orphan"]


def test_one_of_a_node_that_lost_its_power_is_told(backups: Backups) -> None:
    with backups.settings(**SLOWER):
        runner = backups.begin()
        subprocess.run(["incus", "restart", "--force", backups.environment.nodes[0].name], check=True)
        assert runner.wait(SECONDS) != 0
        backups.wait(backups.fit)
    assert "was interrupted" in backups.told(ahead="+3m")


def test_a_clock_that_is_set_back_holds_none_up(backups: Backups) -> None:
    before = backups.ids()
    ahead = backups.agent("backup create --owner test", ahead="+1h")["id"]
    # By the clock as it is now, the last one was made in an hour.
    backups.node.check_output("systemctl start trivet-backup")
    (made,) = backups.ids() - before - {ahead}
    assert plan(backups.environment, RestoreTarget(RestoreScope.EVERYTHING, moment=LATEST)).backup.id == made
    assert api.delete(backups.environment, [ahead]) == [ahead]
    assert ahead not in backups.ids()


@pytest.mark.parametrize(
    ("changed", "said"),
    [
        ({"password": "not that one"}, "backup_password does not match the backup repository"),
        ({"repository": "rest:http://127.0.0.1:9/"}, "the backup repository (is unreachable|did not respond)"),
        ({"repository": f"{SMALL}/store"}, "the backup repository is full"),
    ],
)
def test_a_store_that_takes_nothing_is_told(backups: Backups, changed: dict[str, str], said: str) -> None:
    backups.node.check_output(f"mkdir -p {SMALL} && mount -t tmpfs -o size=400k tmpfs {SMALL}")
    try:
        with backups.settings(**changed):
            if SMALL in str(changed):
                backups.agent("backup store")
            with pytest.raises(RemoteError, match=said):
                backups.create()
        assert re.search(said, backups.told())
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


def test_a_damaged_store_fails_the_proof_and_a_new_one_passes(backups: Backups, damaged: None) -> None:
    assert not api.verify_backup(backups.environment, "", print)[1].good
    assert "cannot be restored" in backups.told()
    # What docs/how-to/backups.md has an operator do.
    with backups.settings(repository=f"{backups.repository}another"):
        backups.agent("backup store")
        backups.create()
        assert api.verify_backup(backups.environment, "", print)[1].good
        assert "cannot be restored" not in backups.told()
