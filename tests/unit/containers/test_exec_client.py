# SPDX-License-Identifier: GPL-3.0-or-later
"""The exec client against a fake Incus. tests/scratch has its tests against a real one."""

from __future__ import annotations

import json
import re
import socketserver
import subprocess
import tempfile
import threading
from pathlib import Path

import pytest

import trivet
from trivet.containers.exec import exec_argv

DATA, PING, END = b"\x82\x02hi", b"\x89\x00", b"\x81\x00"
OPERATION = {"id": "x", "err": "", "metadata": {"return": 0, "fds": {name: name for name in ("control", *"012")}}}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        line = self.rfile.readline().decode()
        head = b"".join(iter(self.rfile.readline, b"\r\n"))
        self.rfile.read(int(re.search(rb"Length: (\d+)", head)[1]))
        self.server.requests.append(line)
        if "secret=" in line:
            frames = self.server.stdout if "secret=1" in line else END
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\n\r\n" + frames)
        else:
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps({"metadata": OPERATION}).encode())


@pytest.fixture
def incus(tmp_path, monkeypatch):
    with (
        tempfile.TemporaryDirectory() as directory,
        socketserver.UnixStreamServer(f"{directory}/unix.socket", Handler) as server,
    ):
        monkeypatch.setenv("INCUS_SOCKET", server.server_address)
        monkeypatch.setenv("INCUS_CONF", str(tmp_path))
        server.requests, server.stdout = [], DATA + END
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def run(**options):
    argv = exec_argv("app", ["true"], **options)
    return subprocess.run(argv, input="", capture_output=True, text=True, timeout=60, check=False)


def test_ping_on_a_closed_connection_loses_nothing(incus):
    incus.stdout = PING + DATA + PING + DATA + END
    result = run()
    assert (result.returncode, result.stdout, result.stderr) == (0, "hihi", "")


@pytest.mark.parametrize("frames", [b"", DATA, DATA[:-1], DATA + b"\x88\x00"])
def test_output_without_its_end_is_an_error(incus, frames):
    incus.stdout = frames
    result = run()
    assert result.returncode == 1 and "the output is incomplete" in result.stderr


@pytest.mark.parametrize("indent", ["  ", "    "])
def test_project_is_the_current_one_unless_given(incus, tmp_path, indent):
    text = "default-remote: local\nremotes:\n>local:\n>>addr: unix://\n>>project: mine\n>other:\n>>project: other\n"
    (tmp_path / "config.yml").write_text(text.replace(">", indent))
    assert run().returncode == run(project="given").returncode == 0
    assert re.findall(r"project=(\w+)", "".join(incus.requests)) == ["mine", "given"]


def test_unknown_remote_is_an_error(incus, monkeypatch):
    monkeypatch.setenv("INCUS_REMOTE", "grid-2")
    result = run()
    assert result.returncode == 1 and "the remote grid-2 is not in" in result.stderr
    assert not incus.requests


def test_no_other_module_calls_incus_exec():
    files = Path(trivet.__file__).parent.rglob("*.py")
    assert {file.name for file in files if '"exec",' in file.read_text()} == {"exec_client.py"}
