# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent logs --query``: timestamps, entries, rotated files and following."""

from __future__ import annotations

import argparse
import gzip
import json
import os
import subprocess
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.application import log_entries, log_file, logs
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.log_entries import Line, Query, timestamp_of
from trivet.node.services.application.log_file import FileLog
from trivet.node.services.application.log_journal import JournalLog

TEN = datetime(2020, 12, 1, 10, tzinfo=UTC).timestamp()


def entry(message: str, at: float | None = None) -> str:
    return f"[{datetime.fromtimestamp(at or time.time(), UTC).isoformat()}] main.ERROR: {message}\n"


def append(path: Path, text: str) -> None:
    with path.open("a") as file:
        file.write(text)


def messages(lines: Iterable[Line]) -> list[str]:
    return [line.text.rpartition(": ")[2] for line in lines]


def reader(path: Path, lines: int = 100, **options: Any) -> FileLog:
    return FileLog(lambda: path, Query((), lines, **options), pytest.fail)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "system.log"


@pytest.fixture
def one_hour_east() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("one_hour_east")
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('2001:db8::1 [2020-12-01T11:00:00+01:00] "GET /?at=2001-01-01T00:00:00 HTTP/1.1" 200', TEN),
        ('10.0.0.1 - - [01/Dec/2020:05:00:00 -0500] "GET / HTTP/1.1" 200', TEN),
        ("2020/12/01 11:00:00 [error] 7#7: *1 connect() failed", TEN),
        ("[01-Dec-2020 11:00:00] NOTICE: ready to handle connections", TEN),
        ("[01-Dec-2020 10:00:00 UTC] PHP Warning:  x", TEN),
        ("[01-Dec-2020 05:00:00 America/New_York] PHP Warning:  x", TEN),
        ("[2020-12-01T10:00:00.250000+00:00] main.INFO: x [] []", TEN + 0.25),
        ("[2020-12-01 10:00:00] main.INFO: x [] []", TEN),
        ("2020-12-01T10:00:00+0000 trivet-cron[9]: x", TEN),
        ('{"time":"2020-12-01T10:00:00Z","level":"error"}', TEN),
        ('{"message":"x","datetime":"2020-12-01T10:00:00+00:00"}', TEN),
        ("#1 /app/a.php(3): 2020-12-01 10:00:00", None),
        ("  2020-12-01 10:00:00", None),
        ("[2020-13-01 10:00:00] x", None),
        ("[01-Abc-2020 10:00:00] x", None),
    ],
)
def test_parses_timestamps(text: str, expected: float | None) -> None:
    assert timestamp_of(text) == expected


def test_a_match_in_a_stack_trace_selects_the_whole_entry(path: Path) -> None:
    path.write_text(entry("other") + entry("failed") + "#0 a\n#1 Cart->save()\n#2 c\n" + entry("other"))
    lines = reader(path, 1, grep=["nothing", "CART->save("]).history().lines()
    assert messages(lines) == ["failed", "#0 a", "#1 Cart->save()", "#2 c"]
    assert len({line.time for line in lines}) == 1


def test_the_pattern_is_literal_and_any_bytes_are_read(path: Path) -> None:
    path.write_bytes(b"\0" * 3_000_000 + b"a" * 50 + b"!\n\xff (a+)+$ \xc3\x84\nlast")
    assert messages(reader(path, grep=["(a+)+$ ä"]).history().lines()) == ["\ufffd (a+)+$ Ä"]
    assert messages(reader(path, 1).history().lines()) == ["last"]


def test_since_reaches_into_rotated_files_and_reports_a_damaged_one(path: Path) -> None:
    path.write_text(entry("live", TEN + 30))
    files = {
        ".1": entry("first", TEN + 20).encode(),
        ".1.gz": b"being compressed",
        ".2.gz": gzip.compress((entry("old", TEN - 1) + "#0 old\n" + entry("second", TEN)).encode()),
        ".3.gz": gzip.compress(b"x")[:12],
        ".4.gz": b"too old to be opened",
        ".bak": entry("no rotation", TEN).encode(),
    }
    for (suffix, data), age in zip(files.items(), (20, 20, 10, 5, -9, 20), strict=True):
        Path(f"{path}{suffix}").write_bytes(data)
        os.utime(f"{path}{suffix}", (TEN + age, TEN + age))
    errors: list[str] = []
    history = FileLog(lambda: path, Query((), 100, TEN), errors.append).history()
    assert (messages(history.lines()), history.is_truncated) == (["second", "first", "live"], False)
    assert [error.partition(":")[0] for error in errors] == ["system.log.3.gz"]
    history = reader(path, 2, since=TEN).history()
    assert (messages(history.lines()), history.is_truncated) == (["first", "live"], True)
    assert messages(reader(path).history().lines()) == ["live"]


@pytest.mark.parametrize(
    ("options", "first", "count", "most_parsed"),
    [
        ({"lines": 4}, "4998", 4, 200),
        ({"since": TEN + 4990}, "4990", 20, 1000),
        ({"grep": ["ERROR: 0"]}, "0", 2, 20_000),
    ],
)
def test_reads_only_the_part_it_needs(
    path: Path, monkeypatch: pytest.MonkeyPatch, options: dict[str, Any], first: str, count: int, most_parsed: int
) -> None:
    path.write_text("".join(entry(str(number), TEN + number) + "#0 frame\n" for number in range(5000)))
    parsed: list[str] = []
    monkeypatch.setattr(log_file, "FIRST_WINDOW_BYTES", 1000)
    monkeypatch.setattr(log_file, "timestamp_of", lambda text: parsed.append(text) or timestamp_of(text))
    found = messages(reader(path, **options).history().lines())
    assert (found[0], len(found)) == (first, count) and len(parsed) < most_parsed


def test_history_is_bounded(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_entries, "MAX_HISTORY_CHARACTERS", 10)
    path.write_text("first\nsecond\nlast\n")
    history = reader(path).history()
    assert (messages(history.lines()), history.is_truncated) == (["second", "last"], True)


def test_follows_unfinished_lines_and_late_matches(path: Path) -> None:
    path.write_text(entry("failed") + "#0 ca")
    log = reader(path, grep=["cart"], follow=True)
    assert not log.history().lines() and not list(log.new_lines())
    append(path, "rt\n#1 b\n" + entry("other"))
    assert messages(log.new_lines()) == ["failed", "#0 cart", "#1 b"]


def test_follows_a_renamed_file_and_its_successor(path: Path) -> None:
    path.write_text(entry("old"))
    log = reader(path, 0, follow=True)
    assert not log.history().lines()
    append(path, entry("unread"))
    rotated = path.rename(f"{path}.1")
    path.write_text(entry("new"))
    assert messages(log.new_lines()) == ["unread", "new"]
    append(rotated, entry("buffered"))
    assert messages(log.new_lines()) == ["buffered"]


def test_loses_no_line_to_copytruncate(path: Path) -> None:
    path.write_text(entry("old"))
    log = reader(path, follow=True)
    log.history()
    append(path, entry("unread"))
    Path(f"{path}.1.gz").write_bytes(gzip.compress(path.read_bytes()))
    path.write_text(entry("longer than before") * 3)
    assert messages(log.new_lines()) == ["unread", *["longer than before"] * 3]
    assert not list(log.new_lines())


def test_follows_a_file_that_appears_and_then_moves_with_a_deploy(tmp_path: Path) -> None:
    paths: list[Path | None] = [None]
    log = FileLog(lambda: paths[-1], Query((), 10, follow=True), pytest.fail)
    assert not log.history().lines() and not list(log.new_lines())
    for name in ("first", "second"):
        (tmp_path / name).write_text(entry("long ago", TEN) + entry(name))
        paths.append(tmp_path / name)
        assert messages(log.new_lines()) == [name]


def test_reads_only_regular_files(path: Path, tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("secret\n")
    path.symlink_to(tmp_path / "secret")
    with pytest.raises(OSError, match="symbolic links"):
        reader(path).history()
    os.mkfifo(tmp_path / "pipe.log")
    with pytest.raises(AgentError, match="not a regular file"):
        reader(tmp_path / "pipe.log").history()


def test_polls_the_journal_from_its_cursor(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = tmp_path / "journalctl"
    program.write_text(f'#!/bin/sh\necho "$@" >{tmp_path}/argv\ncat {tmp_path}/rows\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")

    def store(*texts: str | list[int]) -> None:
        common = {"__REALTIME_TIMESTAMP": str(int(TEN * 1e6)), "SYSLOG_IDENTIFIER": "app", "_PID": "7"}
        rows = ({**common, "__CURSOR": f"c{number}", "MESSAGE": text} for number, text in enumerate(texts))
        (tmp_path / "rows").write_text("".join(f"{json.dumps(row)}\n" for row in rows))

    query = Query((), 10, TEN, ["cart"])
    log = JournalLog(["--unit=a*"], query)
    store("Fatal error", "Stack trace:", "#0 Cart", "other")
    lines = log.history().lines()
    assert messages(lines) == ["Fatal error", "Stack trace:", "#0 Cart"]
    assert timestamp_of(lines[0].text) == lines[0].time == TEN and " app[7]: " in lines[0].text
    assert (tmp_path / "argv").read_text().endswith(f"--since=@{TEN:.6f} --unit=a*\n")
    store(list(b"\xff\ncart"))
    assert [text.strip() for text in messages(log.new_lines())] == ["\ufffd", "cart"]
    assert (tmp_path / "argv").read_text().endswith("--after-cursor=c3 --unit=a*\n")
    (tmp_path / "rows").unlink()
    with pytest.raises(AgentError, match=r"journalctl failed: .*No such file"):
        JournalLog([], replace(query, since=None)).history()


def test_follows_the_other_logs_after_an_error_until_the_output_is_closed(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path.write_text(entry("one", TEN) + entry("two", TEN))
    monkeypatch.setattr(logs, "FILES", {"error": path})
    read, write = os.pipe()
    records: list[dict[str, Any]] = []
    wait = logs._wait_for_hangup

    def take_output(_seconds: float) -> bool:
        records.extend(map(json.loads, os.read(read, 65536).splitlines()))
        if len(records) == 3:
            append(path, entry("three"))
        else:
            os.close(read)
        return wait(0)

    monkeypatch.setattr(logs, "_wait_for_hangup", take_output)
    with os.fdopen(write, "w") as output, monkeypatch.context() as patch:
        patch.setattr("sys.stdout", output)
        logs.print_records(Query(["../x.log", "error"], 1, TEN, follow=True))
    assert records[:2] == [{"log": "../x.log", "error": "unknown log '../x.log'"}, {"log": "error", "truncated": True}]
    assert [record["text"].split()[-1] for record in records[2:]] == ["two", "three"]


def test_follows_no_symlink_below_a_mount(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    for name in ("volume/var/log", "private"):
        (tmp_path / name).mkdir(parents=True)
        (tmp_path / name / "system.log").write_text(f"{name}\n")
    (tmp_path / "mount").symlink_to("volume")
    app = Mock(mounts=(Mount(f"{tmp_path}/mount/var", "/app/var", shared=True),))
    app.on_node = lambda folder: Instance.on_node(app, folder)
    monkeypatch.setattr(logs, "active_instance", lambda: app)
    monkeypatch.setattr(logs, "_wait_for_hangup", lambda _seconds: True)
    monkeypatch.setattr(logs, "exec_program", lambda argv: subprocess.run(argv, close_fds=False, check=True))

    def run(name: str, follow: bool = False) -> dict[str, Any]:
        return logs.run_logs(argparse.Namespace(query=None, name=name, lines=5, follow=follow), {})

    assert run("")["shared"] == ["system.log"]
    for follow in (False, True):
        run("system.log", follow)
        assert capfd.readouterr().out == "volume/var/log\n"
    path = logs.app_log_files(app)["system.log"]
    path.parent.rename(tmp_path / "old")
    path.parent.symlink_to(tmp_path / "private")
    assert logs.app_log_files(app) == {} and logs._locate("system.log") is None
    with pytest.raises(NotADirectoryError):
        reader(path).history()
