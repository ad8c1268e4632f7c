# SPDX-License-Identifier: GPL-3.0-or-later
"""Persistent OpenSSH connections to the nodes of an environment."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import IO, Any, TypeVar

from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote.login import (
    argv_with_marker,
    as_root_line,
    ssh_command,
    stdin_preamble,
    strip_banner,
    timeout_factor,
)
from trivet.machines.remote.result import RemoteResult
from trivet.machines.remote.session import AgentSession, ReconnectingSession
from trivet.model.environment import Environment, Node
from trivet.text import read_lines

Result = TypeVar("Result")


class Nodes:
    """A context manager that keeps one multiplexed SSH connection per node.

    Commands run as root. A command that times out is reported as an unreachable node.
    """

    def __init__(self, environment: Environment, _shared: Nodes | None = None) -> None:
        self.environment = environment
        self._owns_connections = _shared is None
        # Keep it short: a control path is limited to about 100 characters.
        self._socket_directory: tempfile.TemporaryDirectory[str] = (
            _shared._socket_directory if _shared else tempfile.TemporaryDirectory(prefix="trivet-ssh-", dir="/tmp")
        )
        workers = max(8, len(environment.machines) * 2)
        self._pool: ThreadPoolExecutor = _shared._pool if _shared else ThreadPoolExecutor(max_workers=workers)
        self._sessions: dict[str, ReconnectingSession] = _shared._sessions if _shared else {}

    def of(self, environment: Environment) -> Nodes:
        """Return a Nodes for a reloaded environment. It shares these connections and does not close them."""
        return Nodes(environment, self)

    def __enter__(self) -> Nodes:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if not self._owns_connections:
            return
        if isinstance(error, RemoteError | ChangeHalted) and not error.next_command:
            # Set the default last, after inner handlers had the chance to suggest a more specific command.
            error.next_command = f"trivet status {self.environment.label}"
        self._pool.shutdown(wait=False, cancel_futures=True)
        for socket in Path(self._socket_directory.name).iterdir():
            _close_master(socket)
        self._socket_directory.cleanup()

    def disconnect(self, node: Node) -> None:
        """Close the connection to a stopped machine, so that the next command opens a new one.

        Otherwise it lingers for several seconds, and can fail a command even though the machine is back.
        """
        _close_master(self._socket(node))

    def run(self, node: Node, command: Sequence[str], timeout: float = 30.0) -> RemoteResult:
        """Run a command on a node. A non-zero exit code is returned, not raised."""
        return self.send(node, command, "", timeout)

    def send(self, node: Node, command: Sequence[str], source: Path | str, timeout: float = 60.0) -> RemoteResult:
        """Run a command on a node, with a local file or a string as its stdin."""
        argv, timeout = self._build_argv(node, command), timeout * timeout_factor()
        with _open_stdin(node, source) as stream:
            try:
                # In its own session, Ctrl-C does not reach ssh and cannot interrupt a step halfway.
                completed = subprocess.run(
                    argv,
                    capture_output=True,
                    text=True,
                    errors="replace",
                    timeout=timeout,
                    check=False,
                    stdin=stream,
                    start_new_session=True,
                )
            except subprocess.TimeoutExpired:
                return RemoteResult.unreachable(node.name, f"no response within {timeout:.0f} s")
        return RemoteResult(node.name, completed.returncode, strip_banner(completed.stdout), completed.stderr.strip())

    def follow(
        self, node: Node, command: Sequence[str], on_line: Callable[[str], None], timeout: float = 3600.0
    ) -> RemoteResult:
        """Run a command on a node, passing each line of its stderr to ``on_line`` as it arrives."""
        argv, timeout = self._build_argv(node, command), timeout * timeout_factor()
        with (
            tempfile.TemporaryFile("w+") as output,
            _open_stdin(node, "") as stream,
            subprocess.Popen(
                argv,
                stdin=stream,
                stdout=output,
                stderr=subprocess.PIPE,
                start_new_session=True,
            ) as process,
        ):
            timer = threading.Timer(timeout, process.kill)
            timer.start()
            try:
                assert process.stderr is not None
                for text in read_lines(process.stderr):
                    on_line(text)
                code = process.wait()
            finally:
                timer.cancel()
            output.seek(0)
            if code < 0:
                return RemoteResult.unreachable(node.name, f"no response within {timeout:.0f} s")
            return RemoteResult(node.name, code, strip_banner(output.read()), "")

    def run_on(self, nodes: Iterable[Node], command: Sequence[str], timeout: float = 30.0) -> list[RemoteResult]:
        """Run the same command on several nodes in parallel."""
        return self.in_parallel(lambda node: self.run(node, command, timeout), nodes)

    def in_parallel(self, function: Callable[[Node], Result], nodes: Iterable[Node]) -> list[Result]:
        """Call a function for each node in parallel, and return the results in the nodes' order."""
        return list(self._pool.map(function, list(nodes)))

    def agent(self, node: Node, *arguments: str, timeout: float = 30.0) -> dict[str, Any]:
        """Run ``trivet-agent`` on a node and return its JSON response. Raise a RemoteError on failure."""
        return self.parse_response(self.run_agent(node, arguments, timeout), arguments)

    def agents(self, nodes: Iterable[Node], *arguments: str, timeout: float = 30.0) -> dict[str, dict[str, Any]]:
        """Like :meth:`agent`, on several nodes in parallel. Return the responses by node name."""
        results = self.in_parallel(lambda node: self.run_agent(node, arguments, timeout), nodes)
        return {result.node: self.parse_response(result, arguments) for result in results}

    @contextmanager
    def sessions(self, nodes: Iterable[Node], *commands: str, pause_seconds: float = 0.0) -> Iterator[None]:
        """Keep an agent session open on each node, so that requests do not pay the agent's startup time.

        A node without a session falls back to one process per request, and a lost session is reopened. A nested context
        reuses the outer context's sessions and leaves them open.

        Args:
            commands: The agent commands that will be used, such as ``proxy``.
            pause_seconds: The delay between session starts, each of which costs a few tenths of a CPU second.
        """
        command = ["trivet-agent", "session", *commands]
        targets = list(nodes)
        added = [node for node in targets if node.name not in self._sessions]
        for node in added:
            argv = self._build_argv(node, command)
            open_session = partial(AgentSession, node.name, argv, stdin_preamble(node))
            self._sessions[node.name] = ReconnectingSession(open_session)
        positions = {node.name: number for number, node in enumerate(targets)}

        def open_one(node: Node) -> None:
            time.sleep(pause_seconds * positions[node.name])
            self._sessions[node.name].open()

        self.in_parallel(open_one, targets)
        try:
            yield
        except KeyboardInterrupt:
            # Another thread may be waiting for a response that takes minutes.
            for node in added:
                self._sessions.pop(node.name).abandon()
            raise
        finally:
            for node in added:
                if session := self._sessions.pop(node.name, None):
                    session.set_enabled(False)

    def set_session_enabled(self, node: Node, enabled: bool) -> None:
        """Enable or disable a node's session, if it has one. Disable it while its agent or machine is replaced."""
        if node.name in self._sessions:
            self._sessions[node.name].set_enabled(enabled)

    def run_agent(self, node: Node, arguments: Sequence[str], timeout: float = 30.0) -> RemoteResult:
        """Run ``trivet-agent`` on a node, through its session if there is one. A failure is returned, not raised."""
        session = self._sessions.get(node.name)
        result = session.request(arguments, timeout * timeout_factor()) if session else None
        return result or self.run(node, ["trivet-agent", *arguments], timeout)

    @staticmethod
    def parse_response(result: RemoteResult, arguments: Sequence[str]) -> dict[str, Any]:
        """Parse the agent's JSON response. Raise a RemoteError if the node was unreachable or the command failed."""
        if not result.reached:
            raise RemoteError(f"{result.node} is unreachable: {result.reason}")
        command = f"{result.node}: trivet-agent {' '.join(arguments)}"
        try:
            parsed = json.loads(result.output)
        except ValueError:
            parsed = None
        response = parsed if isinstance(parsed, dict) else {}
        if result.code != 0:
            reason = response.get("error") or result.error or result.output.strip() or result.reason
            raise RemoteError(f"{command}: {reason}")
        if not isinstance(parsed, dict):
            raise RemoteError(f"{command}: the response is not a JSON object: {result.output.strip()[:200]!r}")
        return response

    def _build_argv(self, node: Node, command: Sequence[str]) -> list[str]:
        """Return the local argv that prints the output marker and runs a command on a node as root."""
        if node.door is None:
            path = f"ControlPath={self._socket(node)}"
            ssh = ssh_command(node, "-o", "ControlMaster=auto", "-o", "ControlPersist=300", "-o", path)
            return argv_with_marker([*ssh, node.login, as_root_line(node, command, terminal=False)])
        exec_argv = node.door.command(command, terminal=False)
        return self._build_argv(node.door.machine, exec_argv) if node.door.machine else argv_with_marker(exec_argv)

    def _socket(self, node: Node) -> Path:
        # Include the address: the id of a removed web node is reused for another machine.
        return Path(self._socket_directory.name, f"{node.node_id}-{node.address}")


@contextmanager
def _open_stdin(node: Node, source: Path | str) -> Iterator[IO[bytes]]:
    """Open a command's stdin: the sudo preamble, followed by a file or a string."""
    preamble = stdin_preamble(node)
    if not preamble and (not source or isinstance(source, Path)):
        with Path(source or os.devnull).open("rb") as stream:
            yield stream
        return
    # Use a file, not a pipe: the command may exit before it has read everything.
    with tempfile.TemporaryFile() as stream:
        stream.write(preamble)
        if isinstance(source, str):
            stream.write(source.encode())
        else:
            with source.open("rb") as content:
                shutil.copyfileobj(content, stream)
        stream.seek(0)
        yield stream


def _close_master(socket: Path) -> None:
    argv = ["ssh", "-o", f"ControlPath={socket}", "-O", "exit", "none"]
    with suppress(subprocess.TimeoutExpired):
        subprocess.run(argv, capture_output=True, timeout=10, check=False)
