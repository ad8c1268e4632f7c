# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from trivet.branches import router
from trivet.branches.auto_resume import idle_environments, next_due_for_cron
from trivet.branches.state import ACTIVE, INACTIVE, Registry
from trivet.errors import GridError


@pytest.fixture
def registry(tmp_path: Path) -> Registry:
    made = Registry(tmp_path / "environments")
    for branch, state, asleep in (("main", ACTIVE, False), ("feature", ACTIVE, True), ("idle", INACTIVE, False)):
        one = made.new("shop", branch, "shops.example", None)
        one.state, one.asleep, one.used = state, asleep, 1000.0
        made.save(one)
    return made


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    made = tmp_path / "router"
    made.mkdir()
    return made


class Haproxy:
    """A fake HAProxy socket that records the commands it receives."""

    def __init__(self, path: Path, answers: dict[str, str]) -> None:
        self.path = path
        self.told: list[str] = []
        self._answers = answers
        self._server = socket.socket(socket.AF_UNIX)
        self._server.bind(str(path))
        self._server.listen()
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            try:
                connection, _ = self._server.accept()
            except OSError:
                return
            with connection:
                said = b""
                while chunk := connection.recv(65536):
                    said += chunk
                self.told.append(said.decode())
                answer = next((text for word, text in self._answers.items() if said.decode().startswith(word)), "\n")
                connection.sendall(answer.encode())

    def close(self) -> None:
        self._server.close()


@pytest.fixture
def haproxy(tmp_path: Path) -> Iterator[Haproxy]:
    answers = {
        "prepare": "New version created: 3\n\n",
        "show table": "# table: environments\n0x1: key=a.example use=0 exp=3000000 shard=0 http_req_cnt=1\n",
    }
    made = Haproxy(tmp_path / "admin.sock", answers)
    yield made
    made.close()


def test_maps_running_and_paused_hosts(registry: Registry) -> None:
    main, feature = registry.get("shop", "main"), registry.get("shop", "feature")
    maps = router.maps_of(registry.list())
    assert maps == {router.RUNNING_MAP: {main.host: main.address(1)}, router.PAUSED_MAP: {feature.host: "asleep"}}


def test_replaces_a_map_atomically(registry: Registry, folder: Path, haproxy: Haproxy) -> None:
    main = registry.get("shop", "main")
    assert router.update_maps(registry.list(), folder, haproxy.path)
    path = folder / router.RUNNING_MAP
    assert path.read_text() == f"{main.host} {main.address(1)}\n"
    assert haproxy.told[:3] == [
        f"prepare map {path}\n",
        f"add map @3 {path} <<\n{main.host} {main.address(1)}\n\n",
        f"commit map @3 {path}\n",
    ]


def test_skips_unchanged_maps(registry: Registry, folder: Path, haproxy: Haproxy) -> None:
    assert router.update_maps(registry.list(), folder, haproxy.path)
    told = len(haproxy.told)
    assert not router.update_maps(registry.list(), folder, haproxy.path)
    assert len(haproxy.told) == told


def test_reports_a_rejected_map(registry: Registry, folder: Path, tmp_path: Path) -> None:
    refusing = Haproxy(tmp_path / "refusing.sock", {"prepare": "Unknown map identifier.\n"})
    with pytest.raises(GridError, match="Unknown map identifier"):
        router.update_maps(registry.list(), folder, refusing.path)
    refusing.close()


def test_writes_map_files_for_a_stopped_router(registry: Registry, folder: Path, tmp_path: Path) -> None:
    assert router.update_maps(registry.list(), folder, tmp_path / "nothing.sock")
    assert (folder / router.PAUSED_MAP).read_text().endswith(" asleep\n")


def test_does_nothing_without_a_router(registry: Registry, tmp_path: Path) -> None:
    assert not router.update_maps(registry.list(), tmp_path / "nothing")
    assert not (tmp_path / "nothing").exists()


def test_reads_recently_requested_hosts(haproxy: Haproxy, tmp_path: Path) -> None:
    assert router.asked_lately(haproxy.path) == {"a.example"}
    assert router.asked_lately(tmp_path / "nothing.sock") is None
    configuration = tmp_path / "haproxy.cfg"
    configuration.write_text("backend environments\n    stick-table type string len 128 size 10k expire 60m store x\n")
    assert router.asked_ago(haproxy.path, configuration) == {"a.example": 600.0}
    assert router.asked_ago(tmp_path / "nothing.sock", configuration) == {}


def test_environment_without_requests_is_idle(registry: Registry) -> None:
    main = registry.get("shop", "main")
    assert idle_environments(registry.list(), frozenset(), 1000.0 + 3600, 3600) == [main]
    assert idle_environments(registry.list(), frozenset(), 1000.0 + 3599, 3600) == []
    assert idle_environments(registry.list(), frozenset({main.host}), 1000.0 + 9000, 3600) == []
    assert idle_environments(registry.list(), frozenset(), 1000.0 + 9000, 0) == []


def test_environment_resumed_for_cron_is_idle_immediately(registry: Registry) -> None:
    main = registry.get("shop", "main")
    main.used = 0.0
    assert idle_environments([main], frozenset(), 1.0, 3600) == idle_environments([main], frozenset(), 1.0, 0) == [main]
    assert idle_environments([main], frozenset({main.host}), 1.0, 0) == []


def test_paused_environment_resumes_periodically_for_cron(registry: Registry) -> None:
    feature = registry.get("shop", "feature")
    assert next_due_for_cron([feature], {}, 5000.0, 300) is None
    feature.next_cron = 4000.0
    assert next_due_for_cron([feature], {}, 3999.0, 300) is None
    assert next_due_for_cron([feature], {}, 4000.0, 300) == feature
    assert next_due_for_cron([feature], {feature.id: 3701.0}, 4000.0, 300) is None
    assert next_due_for_cron([feature], {feature.id: 3700.0}, 4000.0, 300) == feature
    feature.asleep = False
    assert next_due_for_cron([feature], {}, 4000.0, 300) is None


def test_environment_serves_its_subdomains(registry: Registry) -> None:
    main = registry.get("shop", "main")
    assert main.serves_host(main.host) and main.serves_host(f"www.{main.host}")
    assert not main.serves_host(f"x{main.host}") and not main.serves_host("shops.example")
