# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a command on a node with its input and output connected to a terminal, a file or another process."""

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

from trivet.machines.remote.login import (
    LOGIN_SHELL,
    OUTPUT_MARKER,
    argv_with_marker,
    as_root_line,
    ssh_command,
    stdin_preamble,
)
from trivet.model.environment import Node


@dataclass(frozen=True, slots=True)
class NodeCommand:
    """A local command line that runs a command on a node.

    Attributes:
        words: The local argv.
        preface: Bytes to send before the input: the password that sudo may ask for.
        is_read: Whether the output is parsed, so that login banners must be stripped from it.
    """

    words: tuple[str, ...]
    preface: bytes = b""
    is_read: bool = False

    @property
    def read(self) -> NodeCommand:
        """A copy of the command whose output is stripped of login banners."""
        return replace(self, words=tuple(argv_with_marker(self.words)), is_read=True)

    @contextmanager
    def running(
        self,
        *,
        stdin: int = subprocess.DEVNULL,
        stdout: int | None = None,
        stderr: IO[bytes] | None = None,
        own_session: bool = False,
    ) -> Iterator[subprocess.Popen[bytes]]:
        """Start the command, and wait for it to exit when the context ends.

        Args:
            stdin: ``DEVNULL`` or ``PIPE``.
            own_session: Start it in a new session, so that Ctrl-C does not reach it.
        """
        with tempfile.TemporaryFile() as preface_file:
            preface_file.write(self.preface)
            preface_file.seek(0)
            with subprocess.Popen(
                self.words,
                stdin=preface_file if stdin == subprocess.DEVNULL else stdin,
                stdout=stdout,
                stderr=stderr,
                start_new_session=own_session,
                # Unbuffered: a process that inherits the pipe would miss any data that was read ahead.
                bufsize=0 if self.is_read else -1,
            ) as process:
                if process.stdin is not None:
                    # If the command exits early, its stderr gives the reason.
                    with suppress(BrokenPipeError):
                        process.stdin.write(self.preface)
                if isinstance(process.stdout, io.RawIOBase):
                    _skip_to_marker(process.stdout)
                    process.stdout = io.BufferedReader(process.stdout)
                yield process

    def replace_process(self) -> NoReturn:
        """Replace this process with the command, which inherits the terminal, signals and exit code."""
        sys.stdout.flush()
        if self.preface:
            _prepend_to_stdin(self.preface)
        os.execvp(self.words[0], self.words)


def node_command(node: Node, argv: Sequence[str], *, terminal: bool) -> NodeCommand:
    """Build the command that runs ``argv`` on a node as root.

    Args:
        argv: Empty for a login shell.
        terminal: Allocate a terminal, on which sudo can prompt for a password.
    """
    if node.door is not None:
        exec_argv = node.door.command(argv or LOGIN_SHELL, terminal=terminal)
        machine = node.door.machine
        return node_command(machine, exec_argv, terminal=terminal) if machine else NodeCommand(tuple(exec_argv))
    connection = (*ssh_command(node), *(["-t"] if terminal else []), node.login)
    if not argv:
        return NodeCommand(connection)
    line = as_root_line(node, argv, terminal=terminal)
    return NodeCommand((*connection, line), b"" if terminal else stdin_preamble(node))


def _prepend_to_stdin(prefix: bytes) -> None:
    """Prepend bytes to this process's stdin. If stdin is a terminal, do not read from it."""
    read, write = os.pipe()
    os.write(write, prefix)
    if not sys.stdin.isatty():
        subprocess.Popen(["cat"], stdout=write)
    os.close(write)
    os.dup2(read, sys.stdin.fileno())


def _skip_to_marker(stream: io.RawIOBase) -> None:
    """Discard everything up to and including the output marker."""
    mark = f"{OUTPUT_MARKER}\n".encode()
    while (line := stream.readline()) and not line.endswith(mark):
        pass
