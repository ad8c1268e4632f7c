# SPDX-License-Identifier: GPL-3.0-or-later
"""A PHP-FPM reload drains the node first, if other nodes can take its requests."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.unit import agent_views as views
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.external import NoAnswer
from trivet.node.health.http import Response
from trivet.node.services.proxy.haproxy import ACTIVE_RESPONSE, DRAINED_RESPONSE
from trivet.node.services.web import reload as web

UNIT = "php8.4-fpm.service"


class Node:
    """A fake node n1 with PHP-FPM, which records its events in order."""

    def __init__(self, folder: Path) -> None:
        self.flags = FlagFiles(folder / "drain")
        self.children = folder / "proc/7/task/7/children"
        self.children.parent.mkdir(parents=True)
        self.children.write_text("11 12 ")
        self.state = "active"
        self.answers = {"10.0.0.2": ACTIVE_RESPONSE, "10.0.0.3": ACTIVE_RESPONSE}
        self.pages = {"10.0.0.2": 200, "10.0.0.3": 200}
        self.under_way = [2, 1, 0]
        self.fails = False
        self.happened: list[str] = []

    def note(self, what: str) -> None:
        drained = "" if self.flags.get("web") is None else ", drained"
        self.happened.append(f"{what}{drained}")

    def command(self, words: list[str], _seconds: float) -> subprocess.CompletedProcess[str]:
        said = ""
        if "--property=MainPID" in words:
            said = "7\n"
        elif words[1] == "reload":
            self.note("reload")
            if self.fails:
                raise AgentError("systemctl reload: no")
            self.children.write_text("21 22 ")
        return subprocess.CompletedProcess(words, 0, said, "")

    def get(self, address: str, _port: int, path: str, *_rest: object, **_more: object) -> Response:
        if path == "/nginx-status":
            left = self.under_way.pop(0)
            self.note(f"{left} under way")
            return Response(200, "", f"Reading: 0 Writing: {left + 1} Waiting: 3 \n".encode())
        if address not in self.pages:
            raise NoAnswer(f"{address} is silent")
        return Response(self.pages[address], "", b"")


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    made = Node(tmp_path)
    monkeypatch.setattr(web, "DRAIN_DIRECTORY", made.flags.directory)
    monkeypatch.setattr(web, "PROCESSES", tmp_path / "proc")
    monkeypatch.setattr(web, "run_command", made.command)
    monkeypatch.setattr(web, "unit_state", lambda unit, _deadline: made.state if unit == UNIT else "inactive")
    monkeypatch.setattr(web, "query_agent", lambda _service, address: made.answers.get(address))
    monkeypatch.setattr(web, "http_get", made.get)
    monkeypatch.setattr(
        "time.sleep", lambda seconds: made.note("wait") if seconds == web.DRAIN_PROPAGATION_SECONDS else None
    )
    return made


def test_drains_the_node_until_the_new_workers_serve(node: Node) -> None:
    assert web.reload_php([UNIT], views.config(1)) == {"reloaded": [UNIT], "drained": True}
    assert node.happened == [
        "wait, drained",
        "2 under way, drained",
        "1 under way, drained",
        "0 under way, drained",
        "reload, drained",
        "wait",
    ]


@pytest.mark.parametrize("count", [1, 3])
def test_does_not_drain_the_only_serving_node(node: Node, count: int) -> None:
    node.answers["10.0.0.2"] = DRAINED_RESPONSE
    node.pages["10.0.0.3"] = 502
    assert web.reload_php([UNIT], views.config(1, count))["drained"] is False
    assert node.happened == ["reload"]


def test_keeps_an_existing_drain_of_another_owner(node: Node) -> None:
    node.flags.set("web", "rotation", 600)
    web.reload_php([UNIT], views.config(1))
    assert node.happened == ["reload, drained"]
    flag = node.flags.get("web")
    assert flag is not None and flag.owner == "rotation"


def test_failed_reload_removes_its_drain(node: Node) -> None:
    node.fails = True
    with pytest.raises(AgentError):
        web.reload_php([UNIT], views.config(1))
    assert node.flags.get("web") is None


def test_does_not_reload_a_stopped_service(node: Node) -> None:
    node.state = "inactive"
    assert web.reload_php([UNIT], views.config(1)) == {"reloaded": [], "drained": False}
    assert node.happened == []


def test_compiles_the_used_files_again_before_it_serves(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(web, "unit_state", lambda _unit, _deadline: "active")
    monkeypatch.setattr(web.opcache, "used_files", lambda name: node.note(f"list {name}") or ["/app/a.php"])
    monkeypatch.setattr(web.opcache, "compile_files", lambda name, files, _limit: node.note(f"compile {name} {files}"))
    web.reload_php([f"{web.UNIT}shop.service", "php8.4-fpm.service"], views.config(1))
    assert node.happened[-4:] == [
        "list shop, drained",
        "reload, drained",
        "compile shop ['/app/a.php'], drained",
        "wait",
    ]
