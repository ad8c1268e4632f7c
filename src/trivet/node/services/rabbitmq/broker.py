# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluate Erlang expressions on a broker with ``erl_call``.

``rabbitmqctl`` starts an Erlang VM for every query, which takes 1.3 s (0.5 s of CPU) on a small node. ``erl_call`` is
a C program in Debian's Erlang package and takes a few hundredths of a second.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.external import NoAnswer, NotRunning, describe_exit
from trivet.node.specs.rabbitmq import HOME

PROGRAM = "erl_call"
"""Reads the Erlang cookie from its home directory, so only root and the broker's user can run queries."""
_JSON_WRAPPER = """\
io:put_chars(rabbit_json:encode(
  try #{{<<"said">> => (fun() -> {expression} end)()}}
  catch throw:{{refused, Why}} -> #{{<<"refused">> => iolist_to_binary(Why)}};
        Class:Reason -> #{{<<"failed">> => iolist_to_binary(io_lib:format("~0tp: ~0tp", [Class, Reason]))}}
  end)).
"""


class BrokerError(Exception):
    """The broker rejected or failed an operation."""


@contextlib.contextmanager
def as_agent_error() -> Iterator[None]:
    try:
        yield
    except (NoAnswer, BrokerError) as error:
        raise AgentError(str(error)) from error


@dataclass(frozen=True)
class Broker:
    """One broker, identified by its Erlang node name, such as ``rabbit@production-1``."""

    node: str

    def evaluate(self, expression: str, seconds: float) -> Any:
        """Evaluate an Erlang expression. Its value must be JSON-encodable: a map, list, binary or atom.

        The expression is passed on standard input, so that passwords do not appear in the process list.

        Raises:
            NotRunning: the Erlang node does not exist.
            NoAnswer: it did not respond in time.
            BrokerError: the expression raised an exception or called ``throw({refused, Message})``.
        """
        output = self._call(_JSON_WRAPPER.format(expression=expression), seconds)
        try:
            response = json.loads(output)
        except ValueError:
            raise NoAnswer(f"invalid response from {self.node}: {output[:200]!r}") from None
        if "said" in response:
            return response["said"]
        raise BrokerError(str(response.get("refused") or response.get("failed")))

    @property
    def command(self) -> list[str]:
        """The command that evaluates its standard input on the broker."""
        # Erlang treats a host name with a dot as a long name. Nodes with long and short names cannot connect.
        name_option = "-name" if "." in self.node.partition("@")[2] else "-sname"
        # With -R, the broker assigns the caller's name. The default is always c17, so concurrent calls would fail.
        return [PROGRAM, name_option, self.node, "-R", "-fetch_stdout", "-no_result_term", "-e"]

    def _call(self, text: str, seconds: float) -> str:
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "HOME": str(HOME.default)}
        try:
            process = subprocess.Popen(
                self.command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                env=environment,
                start_new_session=True,
            )
        except OSError as error:
            raise NoAnswer(f"{PROGRAM}: {error.strerror}") from error
        try:
            stdout, stderr = process.communicate(text, timeout=seconds)
        except subprocess.TimeoutExpired as error:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            raise NoAnswer(f"no response from {self.node} within {seconds:.1f} s") from error
        if process.returncode != 0:
            raise NotRunning(stderr.strip() or f"{PROGRAM}: {describe_exit(process.returncode)}")
        return stdout


def binary(text: str) -> str:
    return f"<<{','.join(str(byte) for byte in text.encode())}>>"


def atom(text: str) -> str:
    if "'" in text or "\\" in text:
        raise ValueError(f"{text!r} is not a valid Erlang node name")
    return f"'{text}'"
