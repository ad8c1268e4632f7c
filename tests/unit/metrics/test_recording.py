# SPDX-License-Identifier: GPL-3.0-or-later
"""What a machine records: routes, statements, errors, logs and the details file."""

from __future__ import annotations

import json
import os
import time
import zlib
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from trivet.node.common.errors import AgentError
from trivet.node.services.metrics import details
from trivet.node.services.metrics.errors import Error, parse_errors
from trivet.node.services.metrics.logs import MAX_CHUNK_BYTES, Tail
from trivet.node.services.metrics.statements import parse_statements
from trivet.node.services.metrics.transactions import MAX_ROUTES, Routes, Transaction, parse_datagram

SAID = {"id": "a" * 32, "mark": "b" * 32, "route": "/", "path": "/", "status": 200, "fatal": "", "place": ""}
SAID |= {"seconds": 0.1, "cpu": 0.1, "memory": 1, "period": 0}


def request(stacks: bytes = b"", **said: object) -> Transaction | None:
    return parse_datagram(json.dumps({**SAID, **said}).encode() + b"\n" + stacks)


@pytest.mark.parametrize(
    "wrong",
    [{"seconds": -1}, {"seconds": float("nan")}, {"memory": 1e400}, {"status": None}, {"mark": "../../x"}, {"id": []}],
)
def test_drops_an_invalid_datagram(wrong: dict[str, object]) -> None:
    assert request() and request(**wrong) is None


def test_replaces_an_invalid_route_and_lone_surrogates() -> None:
    item = request(route='x"} 1\nup{a="', path="/\ud800")
    assert (item.route, item.path) == ("other", "/?")


def counts(routes: Routes) -> dict[str, float]:
    return {item.labels: item.value for item in routes.samples()[1] if item.name.endswith("_seconds_count")}


def test_crawler_does_not_displace_a_busy_route() -> None:
    routes = Routes()
    for number in range(1000):
        routes.add(request(route=f"/post-{number}"))
    found = counts(routes)
    assert (len(found), found[""], found[',route="other"']) == (MAX_ROUTES + 2, 1000, 1000 - MAX_ROUTES)
    routes.review()
    routes.add(request(route="heavy"))
    zeros, _ = routes.samples()
    assert {item.labels.partition(",le")[0] for item in zeros} == {',route="heavy"'} and routes.samples()[0] == []
    routes.review()
    assert counts(routes) == {"": 1001, ',route="heavy"': 1}


def entry(statement: str, user: str = "shop") -> str:
    return (
        f"# Time: 261225 22:00:00\n# User@Host: {user}[{user}] @  [10.0.0.1]\n# Thread_id: 9  Schema: shop\n"
        "# Query_time: 1.500000  Lock_time: 0.000100  Rows_sent: 1  Rows_examined: 70\n# Rows_affected: 0\n"
        f"# Full_scan: Yes  Full_join: No\nuse `shop`;\nSET last_insert_id=4,timestamp=1798000000;\n{statement};\n"
    )


@pytest.mark.parametrize(
    ("statement", "text"),
    [
        (
            "SELECT `e`.* FROM `t2` AS e\n  WHERE id IN (1, 2,3) LIMIT 20",
            "SELECT `e`.* FROM `t2` AS e WHERE id IN (?) LIMIT ?",
        ),
        ("INSERT INTO t1 VALUES (1,'a',NULL),(2,'b',NULL)", "INSERT INTO t1 VALUES (?,NULL)"),
        ("SELECT 'it''s', \"a\\\"b\", 0xFF, x'ab', _utf8mb4'é', 1.5e3, .5", "SELECT ?"),
        ("SELECT /* ann's */ 1 -- bob's\n FROM t # eve's", "SELECT ? FROM t"),
    ],
)
def test_masks_values_and_comments_in_a_statement(statement: str, text: str) -> None:
    first, second = parse_statements(entry(statement) + entry("SELECT 1", "root") + entry("COMMIT"))
    assert (first.text, first.seconds, first.rows_examined, first.full_scan) == (text, 1.5, 70, True)
    assert second.text == "COMMIT"


@settings(max_examples=150, derandomize=True, deadline=None)
@given(
    st.lists(st.sampled_from(["'", "\\", '"', "`", ";\n", "/*", "#", "secret", entry("secret")])), st.integers(0, 30)
)
def test_never_reveals_a_value_in_a_truncated_log(parts: list[str], cut: int) -> None:
    value = "".join(parts).replace("\\", "\\\\").replace("'", "\\'")
    log = entry(f"UPDATE t SET a = '{value}secret' WHERE b = 'secret'")
    assert all("secret" not in item.text for item in parse_statements(log[: len(log) - cut]))


@pytest.mark.parametrize("unit", ["'", "/*", "(", "1,", "(1),", "# User@Host: a[a]\n#\n", "#\n", "`"])
def test_a_slow_log_is_read_in_linear_time(unit: str) -> None:
    began = time.process_time()
    list(parse_statements(entry(unit * (200_000 // len(unit))) + unit * (200_000 // len(unit))))
    assert time.process_time() - began < 5


MAGENTO = r"""[2026-12-25T10:00:00.1+00:00] main.CRITICAL: Magento\Framework\Exception\LocalizedException: No stock
for 7 in /app/app/code/Acme/Stock.php:42
Stack trace:
#0 /app/app/code/Acme/Cart.php(9): Acme\Stock->take('ann@example.com', 7)
#1 [internal function]: Acme\Cart->add()
#2 {main} {"report_id":"1"} []
[2026-12-25T10:00:01.1+00:00] main.INFO: nothing [] []
[2026-12-25T10:00:02+00:00] main.CRITICAL: Gone {"exception":"[object] (Acme\\Gone(code: 0): Gone at /app/a.php:3)"} []
[2026-12-25T10:00:03.1+00:00] report.ERROR: Order 1234 was not sent [] []
"""


def test_magentos_exceptions_are_read_in_each_of_their_forms() -> None:
    assert list(parse_errors(MAGENTO)) == [
        Error(
            r"Magento\Framework\Exception\LocalizedException",
            "/app/app/code/Acme/Stock.php:42",
            "No stock\nfor 7",
            "Acme\\Stock->take /app/app/code/Acme/Cart.php(9)\nAcme\\Cart->add [internal function]",
        ),
        Error(r"Acme\Gone", "/app/a.php:3", "Gone", ""),
        Error("Error", "Order ? was not sent", "Order 1234 was not sent", ""),
    ]


def test_follows_a_log_through_rotation_and_bursts(tmp_path: Path) -> None:
    log, tail = tmp_path / "exception.log", Tail()

    def added(text: str) -> str:
        with log.open("a") as stream:
            stream.write(text)
        return tail.read(log)

    assert (added("old"), added("a"), added("")) == ("", "a", "")
    log.rename(tmp_path / "exception.log.1")
    assert (tail.read(log), added("b")) == ("", "b")
    assert (len(added("x" * 2 * MAX_CHUNK_BYTES)), added("c")) == (MAX_CHUNK_BYTES, "c")
    log.write_text("d")
    assert tail.read(log) == "d"


def test_truncates_the_slow_log_and_refuses_symlinks_and_pipes(tmp_path: Path) -> None:
    log, tail = tmp_path / "slow.log", Tail(truncate_at=4)
    tail.read(log)
    log.write_text("12345")
    assert (tail.read(log), log.read_text()) == ("12345", "")
    os.mkfifo(tmp_path / "pipe")
    with pytest.raises(AgentError, match="not a regular file"):
        Tail().read(tmp_path / "pipe")
    (tmp_path / "directory").symlink_to(tmp_path)
    with pytest.raises(NotADirectoryError):
        Tail().read(tmp_path / "directory" / "slow.log")
    (tmp_path / "link").symlink_to(log)
    with pytest.raises(OSError, match="symbolic"):
        Tail().read(tmp_path / "link")


def test_samples_do_not_evict_slow_requests_and_old_rows_expire(tmp_path: Path) -> None:
    stacks = zlib.compress(b";main;slow 3\nmain 1\nbroken\n", wbits=-15)
    with details.open_details(tmp_path / "file") as kept:
        kept.add_request(request(b"not deflated", seconds=5), 100, notable=True)
        for _ in range(100):
            kept.add_request(request(stacks, period=0.01), 200, notable=False)
        assert [item["seconds"] for item in kept.requests("/", 0)] == [5]
        assert kept.profile("route", "/", 0) == {"requests": 41, "stacks": {"main;slow": 1200, "main": 400}}
        kept.prune(150 + details.RETENTION_SECONDS)
        assert kept.requests("/", 0) == []


def test_recreates_a_corrupt_details_file(tmp_path: Path) -> None:
    (path := tmp_path / "file").write_bytes(b"half a file" * 500)
    with pytest.raises(AgentError), details.open_details(path):
        pass
    with details.open_details(path) as kept:
        assert kept.errors(0) == []


def test_parses_a_php_8_4_closure_as_one_frame() -> None:
    stack = "#0 /app/a.php(7): Acme\\Block->{closure:Acme\\Block::load():11}()"
    (found,) = parse_errors(
        f"[2026-01-01T00:00:00] main.CRITICAL: TypeError: no in /app/b.php:3\nStack trace:\n{stack}"
    )
    assert found.stack == "Acme\\Block->{closure} /app/a.php(7)"
