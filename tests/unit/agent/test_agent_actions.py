# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands that repair actions send to systemd, GlusterFS, Redis and the search cluster."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from trivet.node.agent import actions, liveness
from trivet.node.common import command as node_command
from trivet.node.common.errors import AgentError
from trivet.node.common.repair import LivenessCheck
from trivet.node.common.symptom import KILL, START, RepairAction
from trivet.node.health.config import Member, NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.facts import Flag
from trivet.node.services.database.repair import BOOTSTRAP, KILL_IF_HUNG, SETTLE
from trivet.node.services.files import collect as files
from trivet.node.services.files import liveness as files_pulse
from trivet.node.services.files import repair as files_repair
from trivet.node.services.files import stale_ports
from trivet.node.services.files.repair import RESET_CLIENTS, RESTART_BRICK, START_BRICK
from trivet.node.services.gateway import repair as gateway
from trivet.node.services.proxy.haproxy import Server, parse_stat
from trivet.node.services.rabbitmq.repair import GROW, JOIN, LEAVE_MAINTENANCE, RESTART_REPLICAS
from trivet.node.services.redis.repair import FOLLOW, RESYNC, TRUNCATE
from trivet.node.services.search import command as search
from trivet.node.services.search.repair import ALLOW_ALLOCATION, RETRY_ALLOCATION
from trivet.node.specs.service_spec import SettingValues

MEMBERS = tuple(Member(f"n{n}", n, f"127.0.0.{n}") for n in (1, 2, 3))
CONFIG = NodeConfig("test", "n1", 1, "127.0.0.1", "lo", MEMBERS)
UUID = "7d1a3c52-0a6e-11ef-9f3e-0242ac120002"


@pytest.fixture
def orders(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[str]:
    """The commands that were run."""
    made: list[str] = []

    def command(words: list[str], _seconds: float) -> subprocess.CompletedProcess[str]:
        made.append(" ".join(words))
        return subprocess.CompletedProcess(words, 0, "", "")

    (tmp_path / "wants").mkdir()
    (tmp_path / "wants" / "php8.2-fpm.service").touch()
    monkeypatch.setattr(actions, "ENABLED_UNITS", tmp_path / "wants")
    monkeypatch.setattr(actions, "INSTALLED_UNITS", tmp_path / "installed")
    monkeypatch.setattr(actions, "run_command", command)
    monkeypatch.setattr(node_command, "run_command", command)
    monkeypatch.setattr(files_repair, "gluster", lambda *words: made.append(f"gluster {' '.join(words)}"))
    return made


def perform(kind: str, *arguments: str, config: NodeConfig = CONFIG, data: dict[str, Any] | None = None) -> str:
    return actions.perform(RepairAction(kind, arguments), config, data or {})


def test_every_repair_action_is_implemented() -> None:
    assert set(actions.ACTIONS) == {
        START,
        KILL,
        START_BRICK,
        RESTART_BRICK,
        RESET_CLIENTS,
        ALLOW_ALLOCATION,
        RETRY_ALLOCATION,
        JOIN,
        GROW,
        RESTART_REPLICAS,
        LEAVE_MAINTENANCE,
        FOLLOW,
        RESYNC,
        TRUNCATE,
        SETTLE,
        BOOTSTRAP,
        KILL_IF_HUNG,
    }


def test_start_does_not_block(orders: list[str]) -> None:
    assert "mariadb.service" in perform(START, "mariadb")
    assert orders == ["systemctl reset-failed mariadb.service", "systemctl start --no-block mariadb.service"]


def test_starts_a_unit_that_systemd_has_unloaded(orders: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    run = actions.run_command  # type: ignore[attr-defined]

    def forgotten(words: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
        if "reset-failed" in words:
            raise AgentError("Failed to reset failed state of unit nginx.service: Unit nginx.service not loaded.")
        return run(words, seconds)

    monkeypatch.setattr(actions, "run_command", forgotten)
    perform(START, "nginx")
    assert orders == ["systemctl start --no-block nginx.service"]


def test_uses_the_enabled_php_fpm_unit(orders: list[str]) -> None:
    perform(START, "php-fpm")
    assert orders[-1] == "systemctl start --no-block php8.2-fpm.service"
    (actions.ENABLED_UNITS / "php8.2-fpm.service").unlink()
    actions.INSTALLED_UNITS.mkdir()
    for version in ("8.2", "8.10", "8.9"):
        (actions.INSTALLED_UNITS / f"php{version}-fpm.service").touch()
    perform(START, "php-fpm")
    assert orders[-1] == "systemctl start --no-block php8.10-fpm.service", "disabled: the latest is meant"
    for unit in actions.INSTALLED_UNITS.iterdir():
        unit.unlink()
    with pytest.raises(AgentError, match="PHP-FPM"):
        perform(START, "php-fpm")


def test_kills_a_hung_unit_before_restarting_it(orders: list[str]) -> None:
    perform(KILL, "php-fpm", "nginx")
    assert orders == [
        "systemctl kill --signal=SIGKILL --kill-whom=all php8.2-fpm.service",
        "systemctl kill --signal=SIGKILL --kill-whom=all nginx.service",
        "systemctl restart --no-block php8.2-fpm.service nginx.service",
        "systemctl is-active --quiet php8.2-fpm.service nginx.service",
    ]


def test_killing_glusterd_spares_the_bricks(orders: list[str]) -> None:
    perform(KILL, "glusterd")
    assert orders[0] == "systemctl kill --signal=SIGKILL --kill-whom=main glusterd.service"


def test_reports_a_unit_that_does_not_become_active(orders: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    plain = actions.run_command  # type: ignore[attr-defined]

    def command(words: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
        if words[1] == "is-active":
            raise AgentError("inactive")
        return plain(words, seconds)

    monkeypatch.setattr(actions, "run_command", command)
    monkeypatch.setattr(actions, "ACTIVE_TIMEOUT_SECONDS", 0.1)
    monkeypatch.setattr(actions, "POLL_SECONDS", 0.02)
    assert "not active yet" in perform(KILL, "mariadb")
    assert orders[-1] == "systemctl restart --no-block mariadb.service"


def test_position_recovery_and_bootstrap_use_transient_units(orders: list[str]) -> None:
    perform(SETTLE)
    perform(BOOTSTRAP, f"{UUID}:9")
    run = "systemd-run --quiet --collect --wait --pipe -- /usr/local/bin/trivet-agent database"
    assert orders == [f"{run} settle", f"{run} bootstrap --position {UUID}:9"]


def test_missing_bricks_are_started(orders: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(files_repair, "reset_clients", lambda address, ports: orders.append(str(ports)) or set())
    perform(START_BRICK)
    assert orders == ["gluster volume start shared force", "range(49152, 49252)"]
    monkeypatch.setattr(files, "RUN_DIRECTORY", tmp_path)
    (tmp_path / "vols" / "shared").mkdir(parents=True)
    # The self-heal daemon is not a brick, and keeps running.
    (tmp_path / "vols" / "shared" / "brick.pid").write_text(str(os.getpid()))
    perform(RESTART_BRICK)
    with subprocess.Popen(["bash", "-c", "exec -a /usr/sbin/glusterfsd sleep 60"]) as brick:
        for _ in range(200):
            if Path(f"/proc/{brick.pid}/cmdline").read_bytes().startswith(b"/usr/sbin/glusterfsd"):
                break
            threading.Event().wait(0.01)
        (tmp_path / "vols" / "shared" / "brick.pid").write_text(f"{brick.pid}\n")
        perform(RESTART_BRICK)
        assert brick.wait(5) == -signal.SIGKILL


def test_a_client_of_an_earlier_brick_port_is_accepted_and_disconnected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stale_ports, "LISTEN_SECONDS", 1.0)
    with socket.create_server(("127.0.0.1", 0)) as brick, socket.create_server(("127.0.0.1", 0)) as stopped:
        current, earlier = brick.getsockname(), stopped.getsockname()
        stopped.close()
        with ThreadPoolExecutor() as pool, socket.socket() as client:
            result = pool.submit(stale_ports.reset_clients, "127.0.0.1", [current[1], earlier[1]])
            while client.connect_ex(earlier):
                assert not result.done()
            client.settimeout(5)
            assert client.recv(1) == b"" and result.result() == {"127.0.0.1"}
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(earlier)


def test_keeps_an_allocation_limit_that_has_gained_an_owner(monkeypatch: pytest.MonkeyPatch) -> None:
    removed: list[str] = []
    monkeypatch.setattr(search, "allow_all", lambda _data: removed.append("all"))
    monkeypatch.setattr(search, "allocation", lambda _data: ("primaries", Flag(owner="alice", expires=9e9)))
    with pytest.raises(AgentError, match="alice"):
        perform(ALLOW_ALLOCATION)
    monkeypatch.setattr(search, "allocation", lambda _data: ("all", None))
    perform(ALLOW_ALLOCATION)
    assert removed == []
    monkeypatch.setattr(search, "allocation", lambda _data: ("primaries", None))
    assert "from primaries to all" in perform(ALLOW_ALLOCATION)
    assert removed == ["all"]


def test_retries_failed_allocations(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[tuple[str, str]] = []
    monkeypatch.setattr(search, "request", lambda _data, method, path: asked.append((method, path)))
    perform(RETRY_ALLOCATION)
    assert asked == [("POST", "/_cluster/reroute?retry_failed=true&metric=none")]


class Redis:
    """A fake Redis server that has a role and records its commands."""

    def __init__(self, address: str, role: str, port: int = 0) -> None:
        self.role = role
        self.told: list[str] = []
        self._listener = socket.create_server((address, port))
        self.port: int = self._listener.getsockname()[1]
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            with connection:
                while data := connection.recv(4096):
                    words = data.decode().split("\r\n")[2::2]
                    self.told.append(" ".join(words).strip())
                    info = f"role:{self.role}\r\n"
                    reply = f"${len(info)}\r\n{info}\r\n" if words[0] == "INFO" else "+PONG\r\n"
                    connection.sendall(reply.encode())

    def close(self) -> None:
        self._listener.close()


def test_demotes_a_second_primary_only_to_a_real_primary() -> None:
    own = Redis("127.0.0.1", "master")
    other = Redis("127.0.0.2", "slave", own.port)
    config = replace(CONFIG, terms=SettingValues({"redis_cache_port": own.port}))
    with pytest.raises(AgentError, match="no longer the primary"):
        perform(FOLLOW, "cache", "127.0.0.2", config=config)
    assert own.told == []
    other.role = "master"
    assert perform(FOLLOW, "cache", "127.0.0.2", config=config) == "cache now replicates from 127.0.0.2"
    assert own.told == [f"REPLICAOF 127.0.0.2 {own.port}", "CONFIG REWRITE"]
    own.close()
    other.close()


# ---------------------------------------------------------------- liveness check


HEADER = "# pxname,svname,sid,status,bck,weight,scur,qcur,addr,last_chk,check_status,lastchg\n"
WELL = {
    ("web", "n1"): "UP",
    ("web", "n2"): "UP",
    ("db_writer", "n1"): "UP",
    ("db_writer", "hold"): "no check",
    ("search", "n1"): "UP",
    ("redis_cache_primary", "n1"): "UP",
    ("redis_cache_primary", "n2"): "DOWN",
    ("redis_cache_primary", "hold"): "no check",
    ("redis_cache_replica", "n1"): "DOWN",
    ("redis_session_primary", "n1"): "DOWN",
    ("redis_session_primary", "n2"): "UP",
    ("redis_session_replica", "n1"): "UP",
}
Servers = dict[tuple[str, str], str]


def seen(changed: Servers, weight: int = 1) -> list[Server]:
    rows = {**WELL, **changed}.items()
    return parse_stat(HEADER + "".join(f"{b},{s},1,{status},0,{weight},0,0,,,L7OK\n" for (b, s), status in rows))


@pytest.mark.parametrize(
    ("changed", "found"),
    [
        ({}, ()),
        ({("db_writer", "n1"): "DOWN 1/2"}, ("db_writer",)),
        ({("db_writer", "n1"): "MAINT"}, ("db_writer",)),
        ({("web", "n1"): "DOWN", ("search", "n1"): "DOWN"}, ("web", "search")),
        ({("redis_session_replica", "n1"): "DOWN"}, ("redis-session",)),
        ({("redis_cache_primary", "n2"): "UP"}, ("redis-cache",)),
        ({("redis_cache_primary", "n1"): "DOWN"}, ("redis-cache",)),
    ],
)
def test_finds_failing_backends_from_haproxy(changed: Servers, found: tuple[str, ...]) -> None:
    assert liveness.failing_backends(CONFIG, seen(changed)) == found
    assert liveness.failing_backends(CONFIG, seen(changed, weight=0)) == found, "drained is no fault"


def test_finds_units_without_a_process(tmp_path: Path) -> None:
    for unit, processes in (("nginx", "7\n"), ("haproxy", ""), ("php8.1-fpm", ""), ("php8.2-fpm", "8\n9\n")):
        (tmp_path / f"{unit}.service").mkdir()
        (tmp_path / f"{unit}.service" / "cgroup.procs").write_text(processes)
    units = ("nginx", "haproxy", "php-fpm", "keepalived")
    assert liveness.units_without_processes(units, (tmp_path / "none", tmp_path)) == ("haproxy", "keepalived")


def test_detects_a_restart_from_the_cgroup(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pid_file = tmp_path / "glusterd.pid"
    pid_file.write_text("7")
    monkeypatch.setattr(liveness, "START_MARKER_FILES", (pid_file,))
    for unit in ("nginx", "php8.2-fpm"):
        (tmp_path / f"{unit}.service").mkdir()
    units = ("nginx", "php-fpm", "mariadb")
    first = liveness.start_markers(units, (tmp_path / "none", tmp_path))
    assert {Path(path).name for path in first} == {"glusterd.pid", "nginx.service", "php8.2-fpm.service"}
    assert liveness.start_markers(units, (tmp_path,)) == first
    (tmp_path / "nginx.service").rename(tmp_path / "old")
    (tmp_path / "nginx.service").mkdir()
    changed = {path for path, number in liveness.start_markers(units, (tmp_path,)).items() if first[path] != number}
    assert changed == {str(tmp_path / "nginx.service")}


def test_detects_a_missing_heartbeat(tmp_path: Path) -> None:
    sign = tmp_path / "keepalived.alive"
    assert gateway.check_heartbeat("keepalived", sign, 10.0) == ()
    sign.touch()
    assert gateway.check_heartbeat("keepalived", sign, 10.0) == ()
    long_ago = time.time() - 11
    os.utime(sign, (long_ago, long_ago))
    assert gateway.check_heartbeat("keepalived", sign, 10.0) == ("keepalived",)


def test_detects_pending_heals_from_the_brick_index(tmp_path: Path) -> None:
    index = tmp_path / "xattrop"
    assert not files_pulse.has_pending_heals(index)
    index.mkdir()
    (index / "xattrop-2f0c0f1e-9f0b-4f0e-8d0e-000000000000").touch()
    assert not files_pulse.has_pending_heals(index)
    (index / "00000000-0000-0000-0000-000000000001").touch()
    assert files_pulse.has_pending_heals(index)


def test_reports_a_hung_check_within_the_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    hanging = threading.Event()

    def hang() -> tuple[str, ...]:
        hanging.wait(5)
        return ()

    asked: dict[str, LivenessCheck] = {
        "well": lambda: (),
        "hangs": hang,
        "fails": lambda: json.loads("no"),
        "says no": lambda: ("nginx", "brick"),
    }
    monkeypatch.setattr(liveness, "build_checks", lambda *_unused: asked)
    monkeypatch.setattr(liveness, "TIMEOUT_SECONDS", 0.3)
    assert liveness.find_failures(CONFIG) == ("brick", "fails", "hangs", "nginx")
    hanging.set()


def test_queries_sentinel_on_its_port() -> None:
    sentinel = Redis("127.0.0.1", "master")
    config = replace(CONFIG, terms=SettingValues({"redis_sentinel_port": sentinel.port}))
    assert liveness.build_checks(config, Deadline(2.0))["Sentinel liveness check"]() == ()
    sentinel.close()
    alone = NodeConfig("test", "n1", 1, "127.0.0.1", "lo", MEMBERS[:1])
    assert "Sentinel liveness check" not in liveness.build_checks(alone, Deadline(2.0))
