# SPDX-License-Identifier: GPL-3.0-or-later
"""The integrity check and the payment alert, from the agent's commands to the receivers."""

from __future__ import annotations

import argparse
import json
import os
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from trivet.node.agent import integrity
from trivet.node.agent.events import EventJournal
from trivet.node.agent.receivers import Receiver
from trivet.node.common.errors import AgentError
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.guard import baseline, watched_files, watched_tables
from trivet.node.services.guard.baseline import Item
from trivet.node.services.guard.payments import Payments
from trivet.node.services.guard.proxy import Counts

TAG = '<script src="https://marker.example/a.js"></script>'


class Shop:
    """A shared volume, with fakes for the database, HAProxy, the clock and two receivers."""

    def __init__(self, root: Path, patch: pytest.MonkeyPatch) -> None:
        self.root, self.volume, self.now = root, root / "volume", 3000.0
        self.rows: Any = {}
        self.attempts: dict[int, int] = {}
        self.vote: dict[str, str] | None = None
        self.down: set[str] = set()
        self.received: dict[str, list[Any]] = {"a": [], "b": []}
        (self.volume / ".trivet").mkdir(parents=True)
        mounts = tuple(Mount(f"{self.volume}/{name}", f"/app/{name}", True) for name in ("app/etc", "media", "var"))
        self.instance = Instance("n", "r", "shop", "shop", "", "/", "", "", mounts)
        nodes = [{"name": f"n{n}", "id": n, "address": f"10.0.0.{n}"} for n in (1, 2, 3)]
        paths = {"files_mount": str(self.volume), "files_brick": str(root / "brick")}
        self.config = {"environment": "test", **nodes[0], "interface": "eth0", "nodes": nodes, "settings": paths}
        self.configure(200)
        patch.setattr("trivet.node.services.application.releases.is_mounted", lambda _path: True)
        patch.setattr(integrity, "HEAL_FILE", SimpleNamespace(default=root / "heal.json"))
        patch.setattr(integrity, "EVENTS_DIRECTORY", root / "events")
        patch.setattr(integrity, "time", SimpleNamespace(time=lambda: self.now))
        patch.setattr(integrity, "active_instance", lambda: self.instance)
        patch.setattr(integrity.lease, "vote", lambda: self.vote)
        patch.setattr(integrity.proxy, "counts", lambda _, n: {"payment": Counts(requests=self.attempts.get(n, 0))})
        patch.setattr(watched_tables, "databases_of", lambda _active: [SimpleNamespace(name="shop")])
        patch.setattr(watched_tables, "scan", self._scan)
        patch.setattr(Receiver, "send", lambda receiver, alert: self._send(receiver.target[0], alert))

    def configure(self, limit: int) -> None:
        receivers = [{"kind": "mail", "to": name, "escalated_only": True} for name in self.received]
        settings = {"payment_alert_attempts": limit, "integrity_ignored": ["app/etc", "var/view_preprocessed"]}
        (self.root / "heal.json").write_text(json.dumps({**settings, "alert_receivers": receivers}))

    def _scan(self, _database: object) -> Any:
        if isinstance(self.rows, Exception):
            raise self.rows
        return self.rows

    def _send(self, name: str, alert: Any) -> None:
        if name in self.down:
            raise OSError("refused")
        self.received[name].append(alert)

    def write(self, path: str, text: str = "marker") -> Path:
        (self.volume / path).parent.mkdir(parents=True, exist_ok=True)
        (self.volume / path).write_text(text)
        return self.volume / path

    def run(self, *words: str) -> Any:
        parser = argparse.ArgumentParser()
        integrity.add_commands(parser.add_subparsers())
        args = parser.parse_args(["integrity", *words])
        return args.run(args, self.config)

    def tick(self, seconds: float = 300.0) -> list[str]:
        """Run the timer's command, and return the new alerts."""
        self.now += seconds
        before = len(self.received["a"])
        self.run("check", "--if-due")
        return [f"{alert['state']}: {alert['reason']}" for alert in self.received["a"][before:]]

    def events(self) -> list[str]:
        return [event["kind"] for event in EventJournal(self.root / "events").read()]


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    shop = Shop(tmp_path, monkeypatch)
    shop.write("media/old.php")
    shop.rows = {"1": Item("administrator", "anna", {"active", "role 2"})}
    assert shop.tick() == [] and shop.events() == []
    return shop


def test_each_change_alerts_once_and_is_listed_until_it_is_accepted(shop: Shop) -> None:
    path = shop.write("media/a/marker.PHP")
    shop.rows["1"].details = {"active", "role 1"}
    first, second = shop.tick()
    assert first == "noticed: changed administrator anna: role 1" and f"new file {path}: 6 bytes" in second
    path.unlink()
    assert shop.tick() == [] and shop.events() == ["noticed"] * 2
    one, other = shop.run("list")["changes"]
    assert shop.run("accept", one["id"], "0") == {"accepted": [], "unknown": ["0"]}
    assert shop.run("accept", one["id"], one["id"])["accepted"] == [one]
    assert shop.run("accept", "--all")["accepted"] == [other]
    assert shop.tick() == [] and shop.run("list") == {"checked": shop.now, "changes": [], "problems": []}
    shop.write("media/a/marker.PHP")
    assert shop.tick() == [second]
    assert (shop.volume / ".trivet" / baseline.FILE).stat().st_mode & 0o777 == 0o600


def test_deploys_pictures_and_removals_raise_nothing(shop: Shop) -> None:
    for path in ("app/etc/env.php", "var/view_preprocessed/a.phtml", "media/a.jpg", ".instances/a/env.php"):
        shop.write(path)
    os.utime(shop.volume / "media/old.php", (1, 1))
    shop.rows["1"].details.remove("active")
    assert shop.tick() == []


def test_one_node_checks_in_each_period(shop: Shop) -> None:
    shop.write("media/marker.php")
    assert shop.tick(10) == []
    with baseline.locked(shop.volume / ".trivet"):
        assert shop.tick() == []
    assert len(shop.tick(10)) == 1


def test_a_load_raises_one_alert_when_it_has_ended(shop: Shop) -> None:
    shop.vote = {"mode": integrity.LeaseMode.NO_CHANGE}
    shop.rows |= {f"row {n}": Item("script", f"in cms_block {n}", {"checksum 0"}) for n in range(600)}
    shop.rows["2"] = Item("administrator", "bert", {"active"})
    assert shop.tick(1200) == [] and "no check has run since" in shop.run("list")["problems"][0]
    shop.vote = None
    (alert,) = shop.tick()
    assert "601 changes (script: 600, administrator: 1)" in alert
    listed = shop.run("list")
    assert len(listed["changes"]) == 501 and listed["problems"] == ["100 earlier changes are not listed"]
    assert shop.tick() == []


def test_only_the_receiver_that_failed_gets_the_alert_again(shop: Shop) -> None:
    shop.down = {"b"}
    shop.write("media/marker.php")
    assert len(shop.tick()) == 1 and shop.tick() == [] and shop.received["b"] == []
    shop.down = set()
    assert shop.tick() == shop.tick() == [] and shop.received["b"] == shop.received["a"]
    assert shop.events() == ["noticed", "alert failed"]


def test_an_unreadable_database_is_not_clean_and_keeps_its_baseline(shop: Shop) -> None:
    rows, shop.rows = shop.rows, AgentError("no answer")
    assert shop.tick() == [] and shop.run("list")["problems"] == ["cannot check the database shop: no answer"]
    assert shop.tick(900) == ["noticed: cannot check the database shop: no answer"] and shop.tick() == []
    shop.rows = rows
    assert shop.tick(10) == ["resolved: the integrity check works again"]


def test_a_damaged_baseline_is_not_replaced(shop: Shop) -> None:
    path = shop.write(f".trivet/{baseline.FILE}", "{")
    with pytest.raises(ValueError, match="cannot read"):
        shop.tick()
    assert path.read_text() == "{"


def test_a_scan_continues_where_its_time_ended(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    scan = watched_files.Mounts.scan
    monkeypatch.setattr(watched_files.Mounts, "scan", lambda mounts, cursor: scan(mounts, cursor, 0.0))
    paths = [shop.write(path) for path in ("media/a/b/c.php", "media/a-b/c.js", "media/z.php", "var/a.sh")]
    assert shop.tick() == [] and "incomplete" in shop.run("list")["problems"][0]
    alerts = [alert for _ in range(25) for alert in shop.tick()]
    assert [alert.split()[3].rstrip(":") for alert in alerts] == list(map(str, paths))


def test_too_many_files_are_a_problem(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watched_files, "MAX_FILES", 1)
    shop.write("media/marker.php")
    assert shop.tick() == [] and "more than 1 script files" in shop.run("list")["problems"][0]


def test_a_file_that_a_healing_brick_lacks_is_remembered(shop: Shop) -> None:
    (shop.root / "brick/.trivet").mkdir(parents=True)
    assert shop.tick() == []
    shop.write("../brick/media/old.php")
    shop.write("../brick/media/marker.php")
    (alert,) = shop.tick()
    assert f"{shop.volume}/media/marker.php" in alert


def test_odd_files_are_reported_as_text(shop: Shop) -> None:
    os.mkfifo(shop.volume / "media/fifo.php")
    (shop.volume / "media/link.php").symlink_to("missing")
    (shop.volume / "media/loop").symlink_to(shop.volume / "media")
    shop.write("media/x\n\x1b\udcff.php")
    fifo, link, odd = shop.tick()
    assert "fifo.php" in fifo and link.endswith("link to missing") and r"x\n\x1b\udcff.php" in odd


def test_the_payment_alert_adds_the_nodes_and_resolves(shop: Shop) -> None:
    shop.attempts = {1: 50, 2: 50, 3: 50}
    assert shop.tick() == []
    shop.attempts[3] = 101
    assert shop.tick() == ["noticed: 201 payment attempts in 10 minutes; the threshold is 200"]
    shop.attempts[1] = 300
    assert shop.tick() == shop.tick() == []
    assert shop.tick() == ["resolved: 0 payment attempts in 10 minutes; the threshold is 200"]
    shop.configure(0)
    shop.attempts[1] = 9000
    assert shop.tick() == []


def test_restarts_and_gaps_do_not_inflate_the_payments() -> None:
    first = Payments().after({"n1": 5000}, 1000.0)
    assert first.total == 0 and first.after({"n1": 4990}, 1300.0).total == 0
    assert first.after({}, 1300.0).after({"n1": 5010}, 1600.0).total == 10
    assert first.after({"n1": 5600}, 4600.0).total == 100
    assert replace(first, at=9000.0).after({"n1": 6000}, 1300.0).total == 0


@pytest.mark.parametrize(
    "script",
    [
        TAG,
        "<SCRIPT src=//marker.example/a.js></SCRIPT>",
        TAG.replace("<", "&lt;").replace(">", "&gt;").replace('"', "&quot;"),
        """<img onload="console.log('https://marker.example/')">""",
        """<a href="javascript:console.log('//marker.example')">""",
    ],
)
def test_scripts_are_found_whatever_text_surrounds_them(script: str) -> None:
    details = set(watched_tables.script_details(f"<p>One</p>{script}<p>Two</p>"))
    assert "host marker.example" in details
    assert details == set(watched_tables.script_details(f"<p>1 &lt; 2</p>\r\n{script}Three"))


def test_text_is_not_a_script() -> None:
    text = """<p>JavaScript: a description, online = yes</p><a href="javascript:void(0)">https://example.org</a>"""
    assert list(watched_tables.script_details(f'{text}<script type="application/ld+json">{{}}</script>')) == []


LOG = "INSERT IGNORE INTO `price_cl` (`entity_id`) VALUES (NEW.`entity_id`);"


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (LOG, True),
        (f"IF (NOT(NEW.`a` <=> OLD.`a`) OR NOT(NEW.`b` <=> OLD.`b`)) THEN {LOG} END IF;", True),
        ("SET @entity_id = (SELECT `id` FROM `p` WHERE `row_id` = NEW.`row_id`);" + LOG, True),
        (f"{LOG} UPDATE `marker` SET `a` = 1;", False),
        (LOG.replace("price_cl", "marker"), False),
        (LOG.replace("NEW.`entity_id`", "`marker`()"), False),
        ("SET NEW.`a` = 1;", False),
    ],
)
def test_indexer_triggers_are_recognized_by_what_they_do(body: str, expected: bool) -> None:
    assert watched_tables.is_indexer_trigger(f"BEGIN\n{body}\nEND") is expected
