# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet logs``: requesting and merging the logs of several nodes."""

from __future__ import annotations

import json
import os
import shlex
import signal
import time
from dataclasses import dataclass, field
from typing import Any

import pytest
from typer.testing import CliRunner

from tests.unit.environments import environment
from trivet.api import Environment, LogReader
from trivet.api.types import LogLine
from trivet.cli.main import app
from trivet.errors import InputError
from trivet.machines.remote import NodeCommand

ONE, TWO, THREE = (node.name for node in environment().machines)
NAMES = ["error", "php", "system.log"]
LINES = {
    ONE: ["2026-12-01T10:00:00+0000 first", "2026-12-01T10:00:09+0000 fourth", "  its stack trace"],
    TWO: ["[2026-12-01T11:00:03+01:00] second", "[2026-12-01 10:00:05] third"],
}


@dataclass
class Agents:
    """The simulated nodes. Each prints its ``output``, and then runs its ``ending``."""

    listings: dict[str, dict[str, list[str]]]
    unreachable: dict[str, str] = field(default_factory=dict)
    output: dict[str, list[str]] = field(default_factory=dict)
    endings: dict[str, str] = field(default_factory=dict)
    requests: dict[str, list[str]] = field(default_factory=dict)

    def command(self, node: Any, argv: list[str], **_options: Any) -> NodeCommand:
        self.requests[node.name] = argv[2:]
        text = "".join(f"{line}\n" for line in self.output.get(node.name, []))
        script = f"printf %s {shlex.quote(text)}; {self.endings.get(node.name, ':')}"
        return NodeCommand(("sh", "-c", shlex.join(["sh", "-c", script])))

    def query(self, node: str) -> dict[str, Any]:
        return json.loads(self.requests[node][0].removeprefix("--query="))


@pytest.fixture
def agents(monkeypatch: pytest.MonkeyPatch) -> Agents:
    fake = Agents({name: {"logs": NAMES, "shared": ["system.log"]} for name in (ONE, TWO, THREE)})
    monkeypatch.setattr("trivet.operations.application.locate_environment", lambda _name: environment())
    monkeypatch.setattr("trivet.machines.app_access.logs._list_logs", lambda *_: (fake.listings, fake.unreachable))
    monkeypatch.setattr("trivet.machines.app_access.logs.node_command", fake.command)
    return fake


def logs(*words: str) -> Any:
    return CliRunner().invoke(app, ["logs", "test", *words])


def record(log: str, at: float, text: str) -> str:
    return json.dumps({"log": log, "time": at, "text": text})


def test_merges_lines_by_time(agents: Agents) -> None:
    agents.output = LINES
    shown = logs("php")
    words = [line.split()[-1] for line in shown.output.splitlines()]
    assert (shown.exit_code, words) == (0, ["first", "second", "third", "fourth", "trace"])
    assert shown.output.startswith(f"{ONE} | 2026") and agents.requests[ONE] == ["php", "--lines", "100"]


def test_reports_a_failed_node_and_exits_with_1(agents: Agents) -> None:
    agents.output, agents.endings = LINES, {THREE: "echo no route to host >&2; exit 255"}
    shown = logs("php", "--json")
    rows = [json.loads(line) for line in shown.output.splitlines()]
    assert shown.exit_code == 1 and f"{THREE}: cannot read the log php: no route to host" in rows[-1]["text"]
    assert [row["node"] for row in rows[:-1]] == [ONE, TWO, TWO, ONE, ONE]


def test_filters_several_logs_on_the_nodes(agents: Agents) -> None:
    agents.output = {
        ONE: [record("error", 3, "c"), '{"log": "system.log", "truncated": true}', record("system.log", 1, "a"), "{}"],
        TWO: [record("error", 2, "b"), "{}"],
    }
    shown = logs("error", "system.log", "--since", "2020-12-01 10:00", "--grep", "$(id)", "--grep=-x")
    assert shown.stdout.splitlines() == [f"{ONE} system.log | a", f"{TWO} error | b", f"{ONE} error | c"]
    assert shown.exit_code == 0 and "system.log: older lines are omitted" in shown.stderr
    expected = {"lines": 10_000, "since": 1606816800, "grep": ["$(id)", "-x"], "follow": False}
    assert agents.query(ONE) == {"names": ["error", "system.log"], **expected}
    assert agents.query(TWO) == {"names": ["error"], **expected}


def test_since_takes_a_period_and_respects_lines(agents: Agents) -> None:
    before = time.time()
    logs("php", "--since", "2h", "--lines", "100")
    assert before <= agents.query(ONE)["since"] + 7200 <= time.time() and agents.query(ONE)["lines"] == 100


def test_a_shared_log_is_complete_without_an_unreachable_node(agents: Agents) -> None:
    del agents.listings[ONE]
    agents.unreachable[ONE] = "no route to host"
    assert logs("system.log").exit_code == 0 and list(agents.requests) == [TWO]
    assert logs("php").exit_code == 1


def test_an_old_agent_follows_one_log_but_cannot_filter(agents: Agents) -> None:
    agents.listings[TWO] = {"logs": NAMES}
    assert logs("php", "--follow").exit_code == 0
    assert agents.requests[TWO] == ["php", "--lines", "100", "--follow"] and agents.query(ONE)["follow"]
    agents.output[ONE] = [record("php", 1, "found")]
    shown = logs("php", "--grep", "found")
    assert shown.exit_code == 1 and "found" in shown.stdout
    assert f"{TWO}: cannot read the log php: its agent is too old" in shown.stderr and "trivet converge" in shown.stderr


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["php", "--since", "yesterday"], "not a valid duration"),
        (["php", "--since", "2020-13-01"], "not a valid time"),
        (["php", "--since", "2999-01-01"], "in the future"),
        (["php", "--grep", ""], "must be one line"),
        (["php", "nothing.log"], "has no log nothing.log"),
        (["--grep", "x"], "give the name of a log"),
    ],
)
def test_rejects_invalid_input(agents: Agents, words: list[str], message: str) -> None:
    error = logs(*words).exception
    assert isinstance(error, InputError) and message in str(error) and not agents.requests


def test_an_exception_in_the_callback_stops_all_nodes(agents: Agents) -> None:
    agents.output[TWO] = [record("php", 1, "enough")]
    agents.endings = dict.fromkeys((ONE, TWO, THREE), "exec tail -f /dev/null")

    def stop(line: LogLine) -> None:
        raise LookupError(line.log, line.text)

    with pytest.raises(LookupError, match=r"php.*enough"):
        LogReader(Environment(environment()), "php").follow(stop)


def test_following_ends_when_nobody_reads_the_output(agents: Agents, monkeypatch: pytest.MonkeyPatch) -> None:
    agents.endings = dict.fromkeys((ONE, TWO, THREE), "exec sleep 60")
    read, write = os.pipe()
    os.close(read)
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with os.fdopen(write, "w") as stream, monkeypatch.context() as patch:
            patch.setattr("sys.stdout", stream)
            assert app(["logs", "test", "error", "--grep", "rare", "--follow"], standalone_mode=False) == 130
    finally:
        signal.signal(signal.SIGINT, handler)


def test_a_log_that_the_chosen_node_lacks_is_an_error(agents: Agents) -> None:
    agents.listings[TWO] = {"logs": ["error"], "shared": []}
    shown = logs("php", "--node", TWO)
    assert shown.exit_code == 1 and "this node has no log php" in shown.stderr and not agents.requests
    assert logs("php").exit_code == 0
