# SPDX-License-Identifier: GPL-3.0-or-later
"""The exec client against a real Incus. Run `pytest tests/scratch` as root on Debian."""

from __future__ import annotations

import random
import signal
import subprocess
import time
from dataclasses import replace

import pytest

from trivet.containers import ephemeral
from trivet.containers.exec import exec_argv, exec_program
from trivet.machines.remote import node_command
from trivet.machines.scratch import IMAGE, SERVERS
from trivet.model import ExecTransport, Node
from trivet.node.common.wait import wait_until

PING_SECONDS = 10


@pytest.fixture(scope="module")
def instance():
    with ephemeral.container(
        SERVERS, IMAGE, label="test-exec", folders={}, with_network=False, memory_mib=512, progress=print
    ) as name:
        yield name


def run(instance, script, given=b"", **options):
    argv = exec_argv(instance, ["sh", "-c", script], **options)
    return subprocess.run(argv, input=given, capture_output=True, timeout=60, check=False)


def start(instance, script):
    """Start a script, and wait for its first line."""
    process = subprocess.Popen(
        exec_argv(instance, ["sh", "-c", script]), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0
    )
    assert process.stdout.readline() == b"ready\n"
    return process


def test_slow_reader_gets_the_output_that_follows_a_ping(instance):
    """`incus exec` loses the last line here, and exits with 0."""
    script = f"echo ready; head -c 100000 /dev/zero; sleep {PING_SECONDS + 1}; echo end"
    with start(instance, script) as process:
        time.sleep(PING_SECONDS + 3)
        assert process.stdout.read() == bytes(100000) + b"end\n"
    assert process.returncode == 0


@pytest.mark.parametrize("size", [0, 1, 125, 126, 65535, 65536, 20_000_000])
def test_input_and_both_outputs_arrive_unchanged(instance, size):
    data = random.Random(size).randbytes(size)
    result = run(instance, "cat >/tmp/data; cat /tmp/data & cat /tmp/data >&2; wait; exit 3", data)
    assert (result.returncode, result.stdout == data, result.stderr == data) == (3, True, True)


def test_command_need_not_read_its_input(instance):
    result = run(instance, "echo done", bytes(20_000_000))
    assert (result.returncode, result.stdout, result.stderr) == (0, b"done\n", b"")


def test_user_group_and_directory(instance):
    assert run(instance, "id -u; id -g; pwd", user=65534, group=33, cwd="/etc").stdout == b"65534\n33\n/etc\n"


@pytest.mark.parametrize("is_local", [True, False])
@pytest.mark.parametrize("mode", ["-t", "-T"])
def test_arguments_arrive_unchanged(instance, is_local, mode):
    words = ["--", "-t", "--user=1", "größe '\"$x"]
    argv = [*exec_program(is_local=is_local), "--project=default", instance, mode, "--", "printf", "%s|", *words]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as process:
        assert process.stdout.read() == "|".join([*words, ""])


@pytest.mark.parametrize("redirection", ["<&-", "0>/dev/null"])
def test_input_that_is_not_open_is_empty(instance, redirection):
    argv = ["sh", "-c", f'exec "$@" {redirection}', "sh", *exec_argv(instance, ["wc", "-c"])]
    assert subprocess.check_output(argv, timeout=60) == b"0\n"


@pytest.mark.parametrize(
    ("name", "command", "code", "message"),
    [
        ("", "missing", 127, "Error: Command not found"),
        ("", "/etc/passwd", 126, "Error: Command not executable"),
        ("missing", "true", 1, "Instance not found"),
    ],
)
def test_command_that_cannot_start(instance, name, command, code, message):
    argv = exec_argv(name or instance, [command])
    result = subprocess.run(argv, input="", capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == code and message in result.stderr


def test_interrupt_reaches_the_command(instance):
    with start(instance, "trap 'echo interrupted; exit 5' INT; echo ready; while :; do sleep 0.1; done") as process:
        process.send_signal(signal.SIGINT)
        assert process.stdout.read() == b"interrupted\n"
    assert process.returncode == 5


def test_command_ends_with_a_killed_client(instance):
    with start(instance, "echo ready; exec sleep 1234") as process:
        process.kill()
    assert wait_until(lambda: run(instance, "pgrep -xf 'sleep 1234'").returncode == 1, 10, 0.2)


def test_command_ends_with_its_reader(instance):
    with start(instance, "exec yes ready") as process:
        process.stdout.close()
    assert process.returncode == 128 + signal.SIGPIPE
    assert wait_until(lambda: run(instance, "pgrep -x yes").returncode == 1, 10, 0.2)


def test_source_survives_the_login_shell_of_a_grid_machine(instance):
    grid = Node("grid", 1, "192.0.2.1")
    transport = ExecTransport((*exec_program(is_local=False), instance), grid)
    command = node_command(replace(grid, door=transport), ["printf", "%s|", "größe '\"$x"], terminal=False)
    assert command.words[0] == "ssh"
    assert subprocess.check_output(["sh", "-c", command.words[-1]], input="", encoding="utf-8") == "größe '\"$x|"
