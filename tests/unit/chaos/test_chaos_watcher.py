# SPDX-License-Identifier: GPL-3.0-or-later
"""The node watcher, as far as it can be tested without a node, and the packet delay relay."""

from __future__ import annotations

import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

from tests.unit.chaos.fake_lab import FakeClock, FakeInjector
from trivet.chaos import relay, watcher
from trivet.chaos.scenario import Targets
from trivet.chaos.scenarios.network import delay_skip_reason, start_delay, stop_delay

HEADER = "# pxname,svname,status\n"


def test_reports_only_servers_that_were_up() -> None:
    before = {"web/a": "UP", "web/b": "DOWN", "search/a": "UP"}
    now = {"web/a": "DOWN", "web/b": "DOWN", "search/a": "UP"}
    assert list(watcher.newly_down(before, now)) == ["web/a DOWN"]
    assert list(watcher.newly_down(before, {"haproxy": watcher.UNRESPONSIVE})) == ["haproxy is not responding"]
    assert list(watcher.newly_down({"haproxy": watcher.UNRESPONSIVE}, {"haproxy": watcher.UNRESPONSIVE})) == []
    assert list(watcher.newly_down({"haproxy": watcher.UNRESPONSIVE}, before)) == []


def test_reads_server_states_from_the_socket(tmp_path: Path) -> None:
    path = str(tmp_path / "admin.sock")
    assert watcher.proxy_states(path) == {"haproxy": watcher.UNRESPONSIVE}
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()

        def answer() -> None:
            connection, _ = listener.accept()
            with connection:
                connection.recv(100)
                connection.sendall(f"{HEADER}web,a,UP\nweb,b,UP 1/2\nweb,c,DOWN\n\n".encode())

        thread = threading.Thread(target=answer)
        thread.start()
        assert watcher.proxy_states(path) == {"web/a": "UP", "web/b": "UP", "web/c": "DOWN"}
        thread.join()


def test_follows_the_journal_across_log_rotation(tmp_path: Path) -> None:
    path = tmp_path / "events.jsonl"
    path.write_text("old\n")
    tail = watcher.Tail(path)
    assert tail.lines() == []
    with path.open("a") as journal:
        journal.write("one\ntw")
    assert tail.lines() == ["one"]
    with path.open("a") as journal:
        journal.write("o\n")
    assert tail.lines() == ["two"]
    path.rename(tmp_path / "events.1.jsonl")
    assert tail.lines() == []
    path.write_text("three\n")
    assert tail.lines() == ["three"]


def test_summarizes_healer_events() -> None:
    assert watcher.healer_text('{"kind": "noticed", "text": "nginx is gone"}') == "noticed: nginx is gone"
    assert watcher.healer_text("torn") is None and watcher.healer_text("[]") is None


def test_ignores_loopback_addresses() -> None:
    assert "127.0.0.1" not in watcher.held_addresses()


def test_exits_when_standard_input_closes(tmp_path: Path) -> None:
    source = Path(watcher.__file__).read_text(encoding="utf-8")
    words = ["lab-1", "60", str(tmp_path / "admin.sock"), str(tmp_path / "events.jsonl")]
    process = subprocess.Popen(
        [sys.executable, "-I", "-S", "-c", source, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert process.stdin is not None and process.poll() is None
    process.stdin.close()
    assert process.wait(timeout=20) == 0


def test_relay_delays_frames_and_keeps_their_order() -> None:
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    ours.setblocking(False)
    for word in (b"one", b"two"):
        theirs.send(word)
    began = time.monotonic()
    thread = threading.Thread(target=relay.relay, args=(ours.fileno(), 0.2, began + 1.5))
    thread.start()
    assert [theirs.recv(100), theirs.recv(100)] == [b"one", b"two"]
    assert time.monotonic() - began >= 0.2
    thread.join()
    for end in (ours, theirs):
        end.close()


def test_starts_and_stops_a_delay() -> None:
    ground = FakeInjector(FakeClock())
    assert delay_skip_reason(ground) is None
    ground.done.clear()
    targets = Targets(("lab-2",), ())
    start_delay(ground, targets)
    words = ground.done[-1].split()
    assert words[1:4] == ["-I", "-S", relay.__file__]
    assert words[4:] == ["trivet9", "veth-lab-2", "02:00:00:00:00:02", "late-trivet9", "trivet_chaos_lab", "200", "300"]
    ground.done.clear()
    stop_delay(ground, targets)
    assert ground.done == [
        "nft delete table netdev trivet_chaos_lab",
        "ip link delete late-trivet9",
        "bridge fdb delete 02:00:00:00:00:02 dev veth-lab-2 master",
    ]
