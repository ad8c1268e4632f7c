# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent's requests to the search cluster, against a local fake server."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import pytest

from trivet.node.agent.commands import build_parser
from trivet.node.common.errors import AgentError
from trivet.node.services.search import command as search
from trivet.node.specs.files import BRICK_PORTS

CONFIG: dict[str, Any] = {
    "name": "node-1",
    "id": 1,
    "environment": "test",
    "address": "127.0.0.1",
    "nodes": [{"name": "node-1", "id": 1, "address": "127.0.0.1"}],
    "gateways": [],
    "interface": "lo",
    "search_engine": "opensearch",
}


class Engine:
    """A fake search engine with fixed statuses and a set of indices, which records its requests."""

    def __init__(self) -> None:
        self.health = (200, {"timed_out": False})
        self.search = 200
        self.create_error = ""
        self.indices: dict[str, Any] = {}
        self.made: dict[str, Any] = {}
        self.documents = 0
        self.shards: list[Any] = [[]]
        self.settings: list[tuple[str, Any]] = []
        self.asked: list[tuple[str, str]] = []

    def answer(self, method: str, path: str, body: bytes) -> tuple[int, dict[str, Any]]:
        self.asked.append((method, path))
        index, _, rest = path.strip("/").partition("/")
        if "health" in path:
            return self.health
        if index == "_cat":
            return 200, self.shards.pop(0) if len(self.shards) > 1 else self.shards[0]
        if rest == "_settings":
            self.settings.append((index, json.loads(body)))
            return 200, {}
        if rest.startswith("_search"):
            return self.search, {}
        if rest.startswith("_doc"):
            self.documents += 1
            return 201, {"result": "created"}
        if index.startswith("_"):
            return 200, {}
        if method == "PUT":
            if index in self.indices:
                return 400, {"error": {"type": "resource_already_exists_exception"}}
            self.indices[index] = self.made[index] = json.loads(body)
            if self.create_error:
                return 400, {"error": {"type": self.create_error, "reason": "the engine's reason"}}
        elif self.indices.pop(index, None) is None:
            return 404, {"status": 404}
        return 200, {"acknowledged": True}


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> Iterator[Engine]:
    """A search engine on a free port of this machine."""
    made = Engine()

    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            length = int(self.headers.get("Content-Length") or 0)
            status, said = made.answer(self.command, self.path, self.rfile.read(length))
            body = json.dumps(said).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_POST = do_DELETE = answer

        def log_message(self, *_words: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    # The brick ports overlap the ephemeral range, and no other service may be configured with one of them.
    while BRICK_PORTS.default <= server.server_port <= (BRICK_PORTS.last or 0):
        server.server_close()
        server = HTTPServer(("127.0.0.1", 0), Handler)
    monkeypatch.setitem(CONFIG, "settings", {"search_http_port": server.server_port})
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    yield made
    server.shutdown()
    thread.join()
    server.server_close()


def run(*words: str) -> dict[str, Any]:
    args = build_parser("search").parse_args(["search", *words])
    said: dict[str, Any] = args.run(args, CONFIG)
    return said


@pytest.mark.parametrize(("status", "late"), [(200, False), (408, True), (200, True)])
def test_late_replicas_are_reported_without_an_error(status: int, late: bool, engine: Engine) -> None:
    engine.health = (status, {"timed_out": late})
    assert run("allocation", "all", "--wait", "6")["placed"] is not late
    setting, waiting = engine.asked
    assert setting == ("PUT", "/_cluster/settings")
    assert "wait_for_status=green" in waiting[1] and "timeout=6s" in waiting[1]


def test_does_not_wait_by_default(engine: Engine) -> None:
    assert run("allocation", "all")["placed"] is None
    assert [path for _, path in engine.asked] == ["/_cluster/settings"]


def test_failed_health_query_is_left_to_the_health_check(engine: Engine) -> None:
    engine.health = (503, {"error": "no master"})
    assert run("allocation", "all", "--wait", "6")["placed"] is False


def test_unresponsive_engine_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    # The discard port, where nothing listens.
    monkeypatch.setitem(CONFIG, "settings", {"search_http_port": 9})
    with pytest.raises(AgentError, match="no search node is responding"):
        run("allocation", "all", "--wait", "6")


def test_searches_the_local_copy_of_a_temporary_index(engine: Engine) -> None:
    said = run("warm")
    searches = [path for method, path in engine.asked if method == "POST"]
    assert searches == ["/trivet-warm/_search?preference=_local"] * said["searches"]
    assert said["searches"] == search.WARM_SEARCHES and said["placed"]
    assert said["first_ms"] > 0 and said["last_ms"] > 0
    assert engine.documents == 3
    settings = engine.made["trivet-warm"]["settings"]["index"]
    # The index is hidden, and is allocated on every node even while allocation is limited for the others.
    assert settings["auto_expand_replicas"] == "0-all"
    assert settings["routing.allocation.enable"] == "all"
    assert settings["hidden"] is True
    assert not engine.indices


def test_recreates_the_index_of_a_killed_run(engine: Engine) -> None:
    engine.indices["trivet-warm"] = {}
    run("warm")
    assert engine.documents == 3
    assert not engine.indices


def test_warms_up_if_a_request_that_timed_out_created_the_index(engine: Engine) -> None:
    engine.create_error = "resource_already_exists_exception"
    assert run("warm")["searches"] == search.WARM_SEARCHES
    assert not engine.indices


def test_another_refusal_to_create_the_index_is_an_error(engine: Engine) -> None:
    engine.create_error = "validation_exception"
    with pytest.raises(AgentError, match="cannot create the index trivet-warm: the engine's reason"):
        run("warm")
    assert engine.documents == 0


def test_late_replica_is_reported_and_the_search_still_runs(engine: Engine) -> None:
    engine.health = (408, {"timed_out": True})
    said = run("warm")
    assert not said["placed"]
    assert said["searches"] == search.WARM_SEARCHES


def test_a_search_that_fails_is_an_error_and_leaves_nothing(engine: Engine) -> None:
    engine.search = 503
    with pytest.raises(AgentError, match=r"search on 127\.0\.0\.1 failed: 503"):
        run("warm")
    assert not engine.indices


def shard(index: str, state: str, node: str | None) -> dict[str, str | None]:
    return {"index": index, "shard": "0", "state": state, "node": node}


def test_index_created_on_a_leaving_node_gets_a_replica_elsewhere(engine: Engine) -> None:
    old = [shard("old", "STARTED", "node-1"), shard("old", "STARTED", "node-2"), shard("old", "UNASSIGNED", None)]
    other = [shard("theirs", "STARTED", "node-2"), shard("theirs", "UNASSIGNED", None)]
    single = [shard("single", "STARTED", "node-1")]
    new = [shard("new", "STARTED", "node-1")]
    before = [*old, *other, *single, *new, shard("new", "UNASSIGNED", None)]
    engine.shards = [before, [*old, *other, *single, *new, shard("new", "STARTED", "node-3")]]
    assert run("spread") == {"indices": ["new"], "left": []}
    assert engine.settings == [("new", {search.INDEX_ALLOCATION: "all"}), ("new", {search.INDEX_ALLOCATION: None})]


def test_reports_an_index_that_gets_no_replica(engine: Engine) -> None:
    engine.shards = [[shard("new", "STARTED", "node-1"), shard("new", "UNASSIGNED", None)]]
    assert run("spread", "--wait", "1") == {"indices": ["new"], "left": ["new"]}
    engine.shards = [[]]
    assert run("spread") == {"indices": [], "left": []}
