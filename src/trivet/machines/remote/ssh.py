# SPDX-License-Identifier: GPL-3.0-or-later
"""OpenSSH connections to the nodes of an environment, each kept open for the life of the object."""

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
from types import TracebackType
from typing import IO, Any, TypeVar

from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote.login import answer_in, as_root, marked_command, preface, ssh_command
from trivet.machines.remote.result import RemoteResult
from trivet.machines.remote.session import AgentSession, KeptSession
from trivet.model.environment import Environment, Node
from trivet.text import lines_of

Answer = TypeVar("Answer")


class Nodes:
    """A context that holds one multiplexed SSH connection per node and closes them at its end."""

    def __init__(self, environment: Environment, _shared: Nodes | None = None) -> None:
        self.environment = environment
        self._own = _shared is None
        # Short on purpose: a control path has at most about 100 characters.
        self._folder: tempfile.TemporaryDirectory[str] = (
            _shared._folder if _shared else tempfile.TemporaryDirectory(prefix="trivet-ssh-", dir="/tmp")
        )
        workers = max(8, len(environment.machines) * 2)
        self._pool: ThreadPoolExecutor = _shared._pool if _shared else ThreadPoolExecutor(max_workers=workers)
        self._sessions: dict[str, KeptSession] = _shared._sessions if _shared else {}

    def of(self, environment: Environment) -> Nodes:
        """The nodes of the environment as the inventory has it by now, over these connections; they end with these."""
        return Nodes(environment, self)

    def __enter__(self) -> Nodes:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self._own:
            return
        if isinstance(error, RemoteError | ChangeHalted) and not error.next_command:
            # Only here: whoever knew a better one has given it by now.
            error.next_command = f"trivet status {self.environment.label}"
        self._pool.shutdown(wait=False, cancel_futures=True)
        for socket in Path(self._folder.name).iterdir():
            _end(socket)
        self._folder.cleanup()

    def hang_up(self, node: Node) -> None:
        """End the connection to a node whose machine has stopped: the next question opens a new one.

        By itself it outlives the machine for some seconds, and a question in the moment in which it notices, though the
        machine is back by then, is not answered.
        """
        _end(self._socket(node))

    def run(self, node: Node, command: Sequence[str], timeout: float = 30.0) -> RemoteResult:
        """Run a command on one node, as root; never raises for its exit code.

        Args:
            timeout: seconds; when it runs out, the node counts as not reached.
        """
        return self.send(node, command, "", timeout)

    def send(self, node: Node, command: Sequence[str], source: Path | str, timeout: float = 60.0) -> RemoteResult:
        """Run a command on one node, as root, that reads a file of this machine, or a text, from standard input.

        Args:
            timeout: seconds; when it runs out, the node counts as not reached.
        """
        words = self._words(node, command)
        with _input(node, source) as stream:
            try:
                # A session of its own: the operator's Ctrl-C must reach this program and not cut a step off half-way.
                completed = subprocess.run(
                    words,
                    capture_output=True,
                    text=True,
                    errors="replace",
                    timeout=timeout,
                    check=False,
                    stdin=stream,
                    start_new_session=True,
                )
            except subprocess.TimeoutExpired:
                return RemoteResult.unreached(node.name, f"no answer within {timeout:.0f} s")
        return RemoteResult(node.name, completed.returncode, answer_in(completed.stdout), completed.stderr.strip())

    def follow(
        self, node: Node, command: Sequence[str], line: Callable[[str], None], timeout: float = 3600.0
    ) -> RemoteResult:
        """Run a command on one node, as root, and give each line of its standard error on as it comes.

        Args:
            line: takes a line.
            timeout: seconds; when it runs out, the node counts as not reached.
        """
        words = self._words(node, command)
        with (
            tempfile.TemporaryFile("w+") as output,
            _input(node, "") as stream,
            subprocess.Popen(
                words,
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
                for text in lines_of(process.stderr):
                    line(text)
                code = process.wait()
            finally:
                timer.cancel()
            output.seek(0)
            if code < 0:
                return RemoteResult.unreached(node.name, f"no answer within {timeout:.0f} s")
            return RemoteResult(node.name, code, answer_in(output.read()), "")

    def run_on(self, nodes: Iterable[Node], command: Sequence[str], timeout: float = 30.0) -> list[RemoteResult]:
        """Run the same command on several nodes at once."""
        return self.at_once(lambda node: self.run(node, command, timeout), nodes)

    def at_once(self, question: Callable[[Node], Answer], nodes: Iterable[Node]) -> list[Answer]:
        """Ask several nodes at the same time; answers in their order."""
        return list(self._pool.map(question, list(nodes)))

    def agent(self, node: Node, *arguments: str, timeout: float = 30.0) -> dict[str, Any]:
        """The JSON answer of ``trivet-agent`` on a node.

        Raises:
            RemoteError: when the node is not reached or the agent says that it failed.
        """
        return self.answer(self.asked(node, arguments, timeout), arguments)

    def agents(self, nodes: Iterable[Node], *arguments: str, timeout: float = 30.0) -> dict[str, dict[str, Any]]:
        """The JSON answers of ``trivet-agent`` on several nodes at once, by node name.

        Raises:
            RemoteError: when one of them fails.
        """
        results = self.at_once(lambda node: self.asked(node, arguments, timeout), nodes)
        return {result.node: self.answer(result, arguments) for result in results}

    @contextmanager
    def sessions(self, nodes: Iterable[Node], *commands: str, pause_seconds: float = 0.0) -> Iterator[None]:
        """While it lasts, the agents of these nodes answer at once: none is started for a question.

        A node whose agent opens no session is asked as ever; one that was lost is opened anew. Within another such
        context, that one's sessions are used, and go on.

        Args:
            commands: what will be asked, such as ``proxy``.
            pause_seconds: seconds between the begin of one and of the next: each is some tenths of a second of a core.
        """
        command = ["trivet-agent", "session", *commands]
        asked = list(nodes)
        added = [node for node in asked if node.name not in self._sessions]
        for node in added:
            words = self._words(node, command)
            opened = partial(AgentSession, node.name, words, preface(node))
            self._sessions[node.name] = KeptSession(opened)
        places = {node.name: number for number, node in enumerate(asked)}

        def open_one(node: Node) -> None:
            time.sleep(pause_seconds * places[node.name])
            self._sessions[node.name].open()

        self.at_once(open_one, asked)
        try:
            yield
        except KeyboardInterrupt:
            # A thread may wait for an answer that takes minutes.
            for node in added:
                self._sessions.pop(node.name).abandon()
            raise
        finally:
            for node in added:
                if session := self._sessions.pop(node.name, None):
                    session.want(False)

    def want_session(self, node: Node, wanted: bool) -> None:
        """Have no session with a node while its agent or its machine may be exchanged. Nothing where none is kept."""
        if node.name in self._sessions:
            self._sessions[node.name].want(wanted)

    def asked(self, node: Node, arguments: Sequence[str], timeout: float = 30.0) -> RemoteResult:
        """What ``trivet-agent`` on a node says to a command, by a session where there is one; never raises for it.

        Args:
            timeout: seconds; when it runs out, the node counts as not reached.
        """
        session = self._sessions.get(node.name)
        answer = session.ask(arguments, timeout) if session else None
        return answer or self.run(node, ["trivet-agent", *arguments], timeout)

    @staticmethod
    def answer(result: RemoteResult, arguments: Sequence[str]) -> dict[str, Any]:
        """What ``trivet-agent`` said.

        Raises:
            RemoteError: when the node was not reached or the agent says that it failed.
        """
        if not result.reached:
            raise RemoteError(f"{result.node} was not reached: {result.reason}")
        command = f"{result.node}: trivet-agent {' '.join(arguments)}"
        try:
            said = json.loads(result.output)
        except ValueError:
            said = None
        answer = said if isinstance(said, dict) else {}
        if result.code != 0:
            reason = answer.get("error") or result.error or result.output.strip() or result.reason
            raise RemoteError(f"{command}: {reason}")
        if not isinstance(said, dict):
            raise RemoteError(f"{command}: the answer is no JSON object: {result.output.strip()[:200]!r}")
        return answer

    def _words(self, node: Node, command: Sequence[str]) -> list[str]:
        """The command of this machine that runs one on a node, as root, and says first where its answer begins."""
        if node.door is None:
            return [*self._connection(node), as_root(node, command)]
        inside = node.door.command(command, terminal=False)
        return self._words(node.door.machine, inside) if node.door.machine else marked_command(inside)

    def _connection(self, node: Node) -> list[str]:
        path = f"ControlPath={self._socket(node)}"
        return [
            *ssh_command(node, "-o", "ControlMaster=auto", "-o", "ControlPersist=300", "-o", path),
            node.login,
        ]

    def _socket(self, node: Node) -> Path:
        # A web node's id is given anew when the node is gone: by its address it is not taken for another machine.
        return Path(self._folder.name, f"{node.node_id}-{node.address}")


@contextmanager
def _input(node: Node, source: Path | str) -> Iterator[IO[bytes]]:
    """What a command reads: a file or a text, after what sudo reads."""
    first = preface(node)
    if not first and (not source or isinstance(source, Path)):
        with Path(source or os.devnull).open("rb") as stream:
            yield stream
        return
    # A file and no pipe: the command may end before it has read everything.
    with tempfile.TemporaryFile() as stream:
        stream.write(first)
        if isinstance(source, str):
            stream.write(source.encode())
        else:
            with source.open("rb") as content:
                shutil.copyfileobj(content, stream)
        stream.seek(0)
        yield stream


def _end(socket: Path) -> None:
    """End the connection that is kept under this control path; nothing where there is none."""
    words = ["ssh", "-o", f"ControlPath={socket}", "-O", "exit", "none"]
    with suppress(subprocess.TimeoutExpired):
        subprocess.run(words, capture_output=True, timeout=10, check=False)
