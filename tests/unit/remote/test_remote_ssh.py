# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments passed to ssh and the handling of its output, with a script in place of `ssh`."""

from __future__ import annotations

import json
import select
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes, node_command, session, tunnels
from trivet.machines.remote.login import ssh_command
from trivet.model import Environment, ExecTransport, Node

ENVIRONMENT = Environment(
    name="test",
    inventory=Path("inventories/test"),
    nodes=tuple(Node(f"node-{n}", n, f"192.0.2.{n}") for n in (1, 2, 3)),
    gateways=("192.0.2.21", "192.0.2.22", "192.0.2.23"),
    size="6",
    domains=("shop.example",),
)


def options(words: list[str]) -> dict[str, str]:
    given = [words[index + 1] for index, word in enumerate(words) if word == "-o"]
    return dict(option.split("=", 1) for option in given)


@pytest.fixture
def ssh(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], Path]:
    """Install a fake ssh that logs its arguments, one JSON list per line."""

    def install(body: str) -> Path:
        folder, log = tmp_path / "bin", tmp_path / "calls"
        folder.mkdir(exist_ok=True)
        script = folder / "ssh"
        script.write_text(
            "#!/bin/sh\n"
            # One write per call: the connections to three nodes are made at the same time.
            f"{{ printf '%s\\0' \"$@\"; printf '\\n'; }} > {log}.$$; cat {log}.$$ >> {log}\n"
            'case "$*" in *"-O exit"*) exit 0 ;; esac\n'
            f'for remote in "$@"; do login=$last; last=$remote; done\n{body}\n'
        )
        script.chmod(0o755)
        monkeypatch.setenv("PATH", f"{folder}:/usr/bin:/bin")
        return log

    return install


def calls(log: Path) -> list[list[str]]:
    return [line.rstrip("\0").split("\0") for line in log.read_text().splitlines()]


def test_ssh_never_prompts_and_has_timeouts() -> None:
    words = ssh_command(ENVIRONMENT.nodes[0])
    assert words[0] == "ssh"
    given = options(words)
    assert given["BatchMode"] == "yes"
    assert int(given["ConnectTimeout"]) <= 10
    assert int(given["ServerAliveInterval"]) * int(given["ServerAliveCountMax"]) <= 15


def test_the_timeouts_can_be_multiplied(monkeypatch) -> None:
    monkeypatch.setenv("TRIVET_TIMEOUT_FACTOR", "20")
    given = options(ssh_command(ENVIRONMENT.nodes[0]))
    assert (given["ConnectTimeout"], given["ServerAliveInterval"]) == ("100", "60")


@pytest.mark.parametrize("text", ["0", "-1", "1.5", "100", "slow", "2\n"])
def test_an_invalid_timeout_factor_is_refused(monkeypatch, text) -> None:
    monkeypatch.setenv("TRIVET_TIMEOUT_FACTOR", text)
    with pytest.raises(InputError, match="from 1 to 99"):
        ssh_command(ENVIRONMENT.nodes[0])


def test_ssh_uses_the_inventory_options() -> None:
    variables: dict[str, Any] = {
        "ansible_ssh_private_key_file": "/keys/a key",
        "ansible_port": 2222,
        "ansible_ssh_common_args": "-o UserKnownHostsFile='/a b/known' -J jump",
        "ansible_user": "operator",
        "ansible_host": "node.example",
    }
    node = Node("node-1", 1, "192.0.2.1", variables)
    words = ssh_command(node)
    assert words[words.index("-i") + 1] == "/keys/a key"
    assert words[words.index("-p") + 1] == "2222"
    assert words[words.index("-J") + 1] == "jump"
    assert options(words)["UserKnownHostsFile"] == "/a b/known"
    assert node.login == "operator@node.example"
    assert ENVIRONMENT.nodes[0].login == "root@192.0.2.1"


def test_passes_arguments_unchanged(ssh: Callable[[str], Path]) -> None:
    log = ssh('sh -c "$remote"')
    awkward = ["it's", "two words", "$HOME", '"', ";", "a\\b"]
    with Nodes(ENVIRONMENT) as nodes:
        result = nodes.run(ENVIRONMENT.nodes[1], ["printf", "%s|", *awkward])
    assert (result.node, result.code, result.reached) == ("node-2", 0, True)
    assert result.output == "".join(f"{word}|" for word in awkward)
    words = calls(log)[0]
    assert words[-2] == "root@192.0.2.2"
    assert options(words)["ControlMaster"] == "auto"
    # OpenSSH appends a suffix of its own, and a socket's path has at most 107 characters.
    assert len(options(words)["ControlPath"]) < 80


AGENT = """
case $remote in *session*) ;; *) echo '{"asked": "anew"}'; exit 0 ;; esac
echo '{"session": "ready"}'
while read -r line; do
  case $line in
    *ill*) echo '{"code": 1, "answer": {"error": "is ill"}}' ;;
    *slow*) sleep 20 ;;
    *gone*) exit 255 ;;
    *) echo "{\\"code\\": 0, \\"answer\\": {\\"asked\\": $line}}" ;;
  esac
done
"""
ADMIN = Node("node-1", 1, "192.0.2.1", {"ansible_user": "admin"})
ASKED = Node("node-1", 1, "192.0.2.1", {"ansible_user": "admin", "ansible_become_password": "open sesame"})
SUDO = """
# sudo, of whose words only the flags before the command count here
sudo() {
  asks= ; while [ "$1" != -- ]; do [ "$1" = -p ] && asks=yes; shift; done; shift
  if [ -n "$asks" ] && [ -n "$WANTED" ]; then read -r given; [ "$given" = "$WANTED" ] || return 1; fi
  "$@"
}
echo "Welcome to node-1"
eval "${remote%%; exec *}; ${remote#*; exec }"
"""


def test_a_non_root_login_uses_sudo(ssh: Callable[[str], Path]) -> None:
    log = ssh(SUDO)
    with Nodes(ENVIRONMENT) as nodes:
        assert nodes.run(ADMIN, ["echo", "it's"]).output == "it's\n"
        assert nodes.run(ENVIRONMENT.nodes[0], ["echo", "root's"]).output == "root's\n"
    assert "exec sudo -H -S -n -u root -- echo" in calls(log)[0][-1]
    assert "sudo" not in calls(log)[1][-1]


@pytest.mark.parametrize("wanted", ["", "open sesame"])
def test_the_sudo_password_never_reaches_the_command(
    wanted: str, ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("WANTED", wanted)
    log = ssh(SUDO)
    (tmp_path / "file").write_text("of a file\n")
    with Nodes(ENVIRONMENT) as nodes:
        assert nodes.run(ASKED, ["cat"]).output == ""
        assert nodes.send(ASKED, ["cat"], "of a text\n").output == "of a text\n"
        assert nodes.send(ASKED, ["cat"], tmp_path / "file").output == "of a file\n"
    assert "sesame" not in log.read_text()


@pytest.mark.parametrize("wanted", ["", "open sesame"])
def test_streams_through_sudo_with_a_password(
    wanted: str, ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WANTED", wanted)
    log = ssh(SUDO.replace("echo", "#"))
    command = node_command(ASKED, ["sh", "-c", "echo from there; cat"], terminal=False)
    with command.running(stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.communicate(b"from here\n")[0] == b"from there\nfrom here\n"
    with command.read.running(stdout=subprocess.PIPE) as process:
        assert process.communicate()[0] == b"from there\n"
    program = (
        "import sys; from trivet.machines.remote import NodeCommand; "
        "NodeCommand(tuple(sys.argv[2:]), sys.argv[1].encode()).replace_process()"
    )
    words = [sys.executable, "-c", program, command.preface.decode(), *command.words]
    assert subprocess.run(words, input="typed\n", capture_output=True, text=True).stdout == "from there\ntyped\n"
    assert "sesame" not in log.read_text()


def test_sudo_prompts_on_a_terminal() -> None:
    command = node_command(ASKED, ["id"], terminal=True)
    assert command.words[-1] == "sudo -H -u root -- id" and not command.preface


@pytest.mark.parametrize("variables", [{"ansible_become_method": "su"}, {"ansible_become_user": "postgres"}])
def test_rejects_other_become_methods(variables: dict[str, Any], ssh: Callable[[str], Path]) -> None:
    ssh("exit 0")
    node = Node("node-1", 1, "192.0.2.1", {"ansible_user": "admin", **variables})
    with Nodes(ENVIRONMENT) as nodes, pytest.raises(InputError, match="node-1: Trivet can only become root with sudo"):
        nodes.run(node, ["true"])


def test_strips_login_banners(ssh: Callable[[str], Path]) -> None:
    ssh(f'echo Welcome; eval "${{remote%; exec *}}"\n{AGENT}')
    with Nodes(ENVIRONMENT) as nodes:
        assert nodes.agent(ENVIRONMENT.nodes[0], "proxy") == {"asked": "anew"}
        with nodes.sessions(ENVIRONMENT.nodes[:1], "proxy"):
            assert nodes.agent(ENVIRONMENT.nodes[0], "proxy") == {"asked": ["proxy"]}


def test_trivets_options_precede_those_from_ansible(ssh: Callable[[str], Path]) -> None:
    log = ssh("exit 0")
    variables = {"ansible_ssh_args": "-o ControlPath=none -J bastion", "ansible_host_key_checking": False}
    with Nodes(ENVIRONMENT) as nodes:
        nodes.run(Node("node-1", 1, "192.0.2.1", variables), ["true"])
    words = calls(log)[0]
    paths = [word for word in words if word.startswith("ControlPath=")]
    assert paths[0].startswith("ControlPath=/tmp/") and paths[1:] == ["ControlPath=none"]
    assert "bastion" in words and "StrictHostKeyChecking=no" in words


def test_each_node_has_its_own_connection(ssh: Callable[[str], Path]) -> None:
    log = ssh("echo here")
    with Nodes(ENVIRONMENT) as nodes:
        results = nodes.run_on(ENVIRONMENT.nodes, ["true"])
    assert [result.node for result in results] == ["node-1", "node-2", "node-3"]
    assert len({options(words)["ControlPath"] for words in calls(log)}) == 3


def test_connections_are_closed_at_the_end(ssh: Callable[[str], Path]) -> None:
    log = ssh('for word in "$@"; do case $word in ControlPath=*) : > "${word#ControlPath=}" ;; esac; done')
    with Nodes(ENVIRONMENT) as nodes:
        nodes.run(ENVIRONMENT.nodes[0], ["true"])
    opened, closed = calls(log)
    assert closed[-3:] == ["-O", "exit", "none"]
    assert options(closed)["ControlPath"] == options(opened)["ControlPath"]
    assert not Path(options(opened)["ControlPath"]).parent.exists()


def test_closes_the_connection_to_a_single_node(ssh: Callable[[str], Path]) -> None:
    log = ssh("exit 0")
    with Nodes(ENVIRONMENT) as nodes:
        nodes.run_on(ENVIRONMENT.nodes, ["true"])
        kept = {options(words)["ControlPath"] for words in calls(log) if words[-2].endswith("192.0.2.2")}
        nodes.disconnect(ENVIRONMENT.nodes[1])
        assert calls(log)[-1] == ["-o", f"ControlPath={kept.pop()}", "-O", "exit", "none"]


def test_distinguishes_an_unreachable_node_from_a_failed_command(ssh: Callable[[str], Path]) -> None:
    ssh("[ $login = root@192.0.2.1 ] && { echo no route >&2; exit 255; }; exit 3")
    with Nodes(ENVIRONMENT) as nodes:
        lost, failed = nodes.run_on(ENVIRONMENT.nodes[:2], ["true"])
    assert (lost.reached, lost.error) == (False, "no route")
    assert (failed.reached, failed.code) == (True, 3)


def test_a_timeout_counts_as_unreachable(ssh: Callable[[str], Path]) -> None:
    ssh("exec sleep 30")
    with Nodes(ENVIRONMENT) as nodes:
        result = nodes.run(ENVIRONMENT.nodes[0], ["true"], timeout=0.2)
    assert not result.reached
    assert "no response" in result.error


def test_parses_the_agents_json_response(ssh: Callable[[str], Path]) -> None:
    ssh("""printf '{"asked": "%s"}' "${remote#*exec }" """)
    with Nodes(ENVIRONMENT) as nodes:
        answers = nodes.agents(ENVIRONMENT.nodes, "drain", "all", "--owner", "me@here:1")
    asked = "trivet-agent drain all --owner me@here:1"
    assert answers == {node.name: {"asked": asked} for node in ENVIRONMENT.nodes}


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("echo no route >&2; exit 255", "node-1 is unreachable: no route"),
        (
            f"echo '{json.dumps({'error': 'gluster is ill'})}'; exit 1",
            "node-1: trivet-agent files heal: gluster is ill",
        ),
        (
            "echo 'sh: trivet-agent: not found' >&2; exit 127",
            "node-1: trivet-agent files heal: sh: trivet-agent: not found",
        ),
        ("echo Welcome", "node-1: trivet-agent files heal: the response is not a JSON object: 'Welcome'"),
        ("echo 7", "node-1: trivet-agent files heal: the response is not a JSON object: '7'"),
        ("echo 7; exit 1", "node-1: trivet-agent files heal: 7"),
    ],
)
def test_an_agent_failure_raises_its_message(body: str, message: str, ssh: Callable[[str], Path]) -> None:
    ssh(body)
    with Nodes(ENVIRONMENT) as nodes, pytest.raises(RemoteError) as raised:
        nodes.agent(ENVIRONMENT.nodes[0], "files", "heal")
    assert raised.value.message == message


def test_a_session_serves_many_requests_over_one_connection(ssh: Callable[[str], Path]) -> None:
    log = ssh(AGENT)
    with Nodes(ENVIRONMENT) as nodes:
        with nodes.sessions(ENVIRONMENT.nodes, "proxy", "redis"):
            for words in (["proxy", "states"], ["redis", "status"]):
                answers = nodes.agents(ENVIRONMENT.nodes, *words)
                assert answers == {node.name: {"asked": words} for node in ENVIRONMENT.nodes}
            with pytest.raises(RemoteError, match="node-1: trivet-agent ill: is ill"):
                nodes.agent(ENVIRONMENT.nodes[0], "ill")
            assert [words[-1].rpartition("exec ")[2] for words in calls(log)] == [
                "trivet-agent session proxy redis"
            ] * 3
        assert nodes.agent(ENVIRONMENT.nodes[0], "proxy", "states") == {"asked": "anew"}


@pytest.mark.parametrize(("question", "timeout"), [("slow", 0.3), ("gone", 10.0)])
def test_a_lost_session_fails_once_and_then_falls_back(
    question: str, timeout: float, ssh: Callable[[str], Path]
) -> None:
    ssh(AGENT)
    node = ENVIRONMENT.nodes[0]
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions([node]):
        began = time.monotonic()
        with pytest.raises(RemoteError, match="node-1 is unreachable"):
            nodes.agent(node, question, timeout=timeout)
        assert time.monotonic() - began < 4
        assert nodes.agent(node, "proxy", "release") == {"asked": "anew"}


def test_reopens_a_lost_session_after_a_delay(ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "REOPEN_SECONDS", 0.0)
    ssh(AGENT)
    node = ENVIRONMENT.nodes[0]
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions([node]):
        with pytest.raises(RemoteError):
            nodes.agent(node, "gone")
        assert nodes.agent(node, "proxy", "states") == {"asked": ["proxy", "states"]}


def test_does_not_use_a_disabled_session(ssh: Callable[[str], Path]) -> None:
    ssh(AGENT)
    node = ENVIRONMENT.nodes[0]
    with Nodes(ENVIRONMENT) as nodes:
        nodes.set_session_enabled(node, False)
        with nodes.sessions([node]):
            nodes.set_session_enabled(node, False)
            assert nodes.agent(node, "a") == {"asked": "anew"}
            nodes.set_session_enabled(node, True)
            assert nodes.agent(node, "a") == {"asked": ["a"]}


def test_a_nested_context_reuses_sessions_and_leaves_them_open(ssh: Callable[[str], Path]) -> None:
    log = ssh(AGENT)
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions(ENVIRONMENT.nodes, "proxy", "redis"):
        with nodes.sessions(ENVIRONMENT.nodes[:1], "redis"):
            nodes.agent(ENVIRONMENT.nodes[0], "redis", "status")
        assert nodes.agent(ENVIRONMENT.nodes[0], "a") == {"asked": ["a"]}
        assert len(calls(log)) == 3


def test_a_busy_session_does_not_block_another_thread(ssh: Callable[[str], Path]) -> None:
    """The lease must be renewed while a step waits for half a minute."""
    ssh(AGENT.replace("sleep 20", "sleep 2"))
    node = ENVIRONMENT.nodes[0]
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions([node]), ThreadPoolExecutor() as pool:
        waiting = pool.submit(nodes.agent, node, "slow", timeout=1.5)
        time.sleep(0.3)
        assert nodes.agent(node, "lease", "acquire") == {"asked": "anew"}
        assert not waiting.done()
        with pytest.raises(RemoteError):
            waiting.result()


def test_a_request_after_ctrl_c_does_not_get_the_previous_response(
    ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(*_arguments: object) -> None:
        raise KeyboardInterrupt

    ssh(AGENT)
    node = ENVIRONMENT.nodes[0]
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions([node]):
        with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
            patch.setattr(select, "select", interrupted)
            nodes.agent(node, "release", "extend")
        assert nodes.agent(node, "proxy", "release") == {"asked": "anew"}


def test_ctrl_c_does_not_wait_for_another_threads_request(ssh: Callable[[str], Path]) -> None:
    ssh(AGENT.replace("sleep 20", "exec sleep 20"))
    node = ENVIRONMENT.nodes[0]
    began = time.monotonic()
    with Nodes(ENVIRONMENT) as nodes, ThreadPoolExecutor() as pool:
        with pytest.raises(KeyboardInterrupt), nodes.sessions([node]):
            waiting = pool.submit(nodes.agent, node, "slow")
            time.sleep(0.5)
            raise KeyboardInterrupt
        with pytest.raises(RemoteError):
            waiting.result()
    assert time.monotonic() - began < 15


@pytest.mark.parametrize(
    "body", ["echo no such command >&2; exit 2", 'echo \'{"error": "no session"}\'', "echo nonsense"]
)
def test_falls_back_if_the_agent_has_no_sessions(body: str, ssh: Callable[[str], Path]) -> None:
    ssh(f"case $remote in *session*) {body} ; exit ;; esac; echo '{{}}'")
    with Nodes(ENVIRONMENT) as nodes, nodes.sessions(ENVIRONMENT.nodes, "proxy"):
        assert nodes.agents(ENVIRONMENT.nodes, "proxy", "states") == {node.name: {} for node in ENVIRONMENT.nodes}


def test_uses_a_nodes_exec_transport(tmp_path: Path, ssh: Callable[[str], Path]) -> None:
    log = ssh('sh -c "$remote"')
    program = tmp_path / "enter"
    program.write_text('#!/bin/sh\necho "$1 $2"; shift 2; exec "$@"\n')
    program.chmod(0o755)
    here = Node("app", 1, "192.0.2.9", door=ExecTransport((str(program),)))
    there = Node("app", 1, "192.0.2.9", door=ExecTransport((str(program),), ENVIRONMENT.nodes[0]))
    with Nodes(ENVIRONMENT) as nodes:
        assert nodes.run(here, ["printf", "%s", "a 'b'"]).output == "a 'b'"
        assert not log.exists()
        assert nodes.run(there, ["printf", "%s", "a 'b'"]).output == "-T --\na 'b'"
        assert "root@192.0.2.1" in calls(log)[0]
    assert node_command(here, ["id"], terminal=True).words == (str(program), "-t", "--", "sh", "-c", "id")
    assert node_command(there, ["id"], terminal=True).words[-1] == f"{program} -t -- sh -c id"


TUNNEL = """
import http.server, socketserver, sys
port = int(sys.argv[1].split(":")[1])
class Web(http.server.BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.send_response(404); self.end_headers()
    def log_message(self, *words):
        pass
# One that may not forward takes the connection, and ends it.
handler = Web if sys.argv[2] == "yes" else socketserver.BaseRequestHandler
socketserver.TCPServer(("127.0.0.1", port), handler).serve_forever()
"""


@pytest.mark.parametrize("forwards", ["yes", "no"])
def test_a_tunnel_is_open_when_the_web_server_responds(
    forwards: str, ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(tunnels, "OPEN_SECONDS", 2)
    (tmp_path / "tunnel.py").write_text(TUNNEL)
    ssh(f"exec {sys.executable} {tmp_path}/tunnel.py $login {forwards}")
    one = replace(ENVIRONMENT, nodes=ENVIRONMENT.nodes[:1], gateways=ENVIRONMENT.gateways[:1])
    if forwards == "yes":
        with tunnels.WebTunnels(one):
            pass
        return
    with (
        pytest.raises(RemoteError, match="cannot reach the web server of node-1 through an SSH tunnel") as raised,
        tunnels.WebTunnels(one),
    ):
        pass
    assert "AllowTcpForwarding" in (raised.value.next_command or "")


def test_the_tunnel_check_tolerates_one_node_down_but_not_two(
    ssh: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def wait_open(name: str, _port: int) -> None:
        if name in away:
            raise RemoteError(name)

    monkeypatch.setattr(tunnels, "_wait_for_response", wait_open)
    ssh("exit 255")
    away = {"node-1"}
    tunnels.WebTunnels(ENVIRONMENT).check()
    with pytest.raises(RemoteError, match="node-1"), tunnels.WebTunnels(ENVIRONMENT):
        pass
    away.add("node-3")
    with pytest.raises(RemoteError, match="node-3"):
        tunnels.WebTunnels(ENVIRONMENT).check()


@pytest.mark.parametrize(
    ("code", "told"),
    [
        (255, "unreachable: the connection was lost"),
        (137, "ran out of memory"),
        (143, "SIGTERM"),
        (3, "failed without output"),
    ],
)
def test_a_failure_without_output_gets_a_reason_and_next_command(
    ssh: Callable[[str], Path], code: int, told: str
) -> None:
    ssh(f"exit {code}")
    with pytest.raises(RemoteError, match=told) as raised, Nodes(ENVIRONMENT) as nodes:
        nodes.agent(ENVIRONMENT.nodes[0], "proxy", "states")
    assert raised.value.next_command == "trivet status test"
