# SPDX-License-Identifier: GPL-3.0-or-later
"""A command on a node whose input and output are streams: of a person, a file, or another program."""

from __future__ import annotations

import io
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import IO, NoReturn

from trivet.machines.remote.login import LOGIN_SHELL, MARK, as_root_line, marked_command, preface, ssh_command
from trivet.model.environment import Node


@dataclass(frozen=True, slots=True)
class NodeCommand:
    """A command of this machine that runs one on a node.

    Attributes:
        words: what is run here.
        preface: what its input must begin with: the password that sudo may ask for.
        is_read: whether a program reads its output, which must have nothing of what a login says unasked.
    """

    words: tuple[str, ...]
    preface: bytes = b""
    is_read: bool = False

    @property
    def read(self) -> NodeCommand:
        """The same, for a program that reads its output."""
        return replace(self, words=tuple(marked_command(self.words)), is_read=True)

    @contextmanager
    def running(
        self,
        *,
        stdin: int = subprocess.DEVNULL,
        stdout: int | None = None,
        stderr: IO[bytes] | None = None,
        own_session: bool = False,
    ) -> Iterator[subprocess.Popen[bytes]]:
        """The command while it runs; its end is waited for at the end of the context.

        Args:
            stdin: ``DEVNULL``, or ``PIPE`` for what the caller writes.
            own_session: Ctrl-C reaches this program alone, and not the command.
        """
        with tempfile.TemporaryFile() as first:
            first.write(self.preface)
            first.seek(0)
            with subprocess.Popen(
                self.words,
                stdin=first if stdin == subprocess.DEVNULL else stdin,
                stdout=stdout,
                stderr=stderr,
                start_new_session=own_session,
                # What is read ahead would be missed by a program that takes the output over.
                bufsize=0 if self.is_read else -1,
            ) as process:
                if process.stdin is not None:
                    # What the command says is why it does not take it.
                    with suppress(BrokenPipeError):
                        process.stdin.write(self.preface)
                if isinstance(process.stdout, io.RawIOBase):
                    _skip_to_answer(process.stdout)
                    process.stdout = io.BufferedReader(process.stdout)
                yield process

    def take_over(self) -> NoReturn:
        """Have it in the place of this program: its terminal, its signals, its exit code."""
        sys.stdout.flush()
        if self.preface:
            _begin_input(self.preface)
        os.execvp(self.words[0], self.words)


def node_command(node: Node, words: Sequence[str], *, terminal: bool) -> NodeCommand:
    """The command that runs something on a node as root.

    Args:
        words: the command; none for the login's shell.
        terminal: whether it gets a terminal there, on which sudo may ask a person.
    """
    if node.door is not None:
        inside = node.door.command(words or LOGIN_SHELL, terminal=terminal)
        machine = node.door.machine
        return node_command(machine, inside, terminal=terminal) if machine else NodeCommand(tuple(inside))
    connection = (*ssh_command(node), *(["-t"] if terminal else []), node.login)
    if not words:
        return NodeCommand(connection)
    line = as_root_line(node, words, terminal=terminal)
    return NodeCommand((*connection, line), b"" if terminal else preface(node))


def _begin_input(first: bytes) -> None:
    """Have this program's input begin with something, and go on as it was given. A terminal's is left to the shell."""
    read, write = os.pipe()
    os.write(write, first)
    if not sys.stdin.isatty():
        subprocess.Popen(["cat"], stdout=write)
    os.close(write)
    os.dup2(read, sys.stdin.fileno())


def _skip_to_answer(stream: io.RawIOBase) -> None:
    """Read a stream up to where a marked command's answer begins, or to its end."""
    mark = f"{MARK}\n".encode()
    while (line := stream.readline()) and not line.endswith(mark):
        pass
