# SPDX-License-Identifier: GPL-3.0-or-later
"""Stream the input and output of a remote command, and report its stderr if it fails."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Protocol

from trivet.errors import RemoteError
from trivet.machines.remote import NodeCommand
from trivet.node.health.external import describe_exit

TAR_EXIT_MESSAGES = ("tar: Error is not recoverable", "tar: Exiting with failure status")


class Sink(Protocol):
    """A writable binary stream."""

    def write(self, block: bytes, /) -> int:
        """Write a block and return the number of bytes written."""


@contextmanager
def stream_output(command: NodeCommand, description: str, success_codes: Sequence[int] = (0,)) -> Iterator[IO[bytes]]:
    """Run a command and yield its stdout. Raise a RemoteError unless its exit code is in ``success_codes``."""
    with ErrorOutput() as stderr:
        with command.read.running(stdout=subprocess.PIPE, stderr=stderr.stream) as process:
            assert process.stdout is not None
            try:
                yield process.stdout
                process.stdout.read()
            except RemoteError as error:
                # The consumer may have failed only because the output was truncated. Prefer the command's own error.
                process.stdout.close()
                if process.wait() in success_codes:
                    raise
                raise RemoteError(f"{description}: {stderr.problem(process.returncode)}") from error
        stderr.raise_on_failure(process.returncode, description, success_codes)


def extract_archive(stream: IO[bytes], target: Path, on_file: Callable[[str], None]) -> int:
    """Extract an archive with GNU tar, which prevents path traversal. Return the number of files.

    The extraction filters of :mod:`tarfile` need Python 3.11.4, which is newer than that of Debian 12.
    """
    argv = ["tar", "--extract", "--verbose", "--no-same-owner", "--no-overwrite-dir", "--directory", str(target)]
    file_count = 0
    with ErrorOutput() as stderr:
        with subprocess.Popen(
            argv, stdin=stream, stdout=subprocess.PIPE, stderr=stderr.stream, text=True, errors="replace"
        ) as process:
            assert process.stdout is not None
            for line in process.stdout:
                if not line.endswith("/\n"):
                    file_count += 1
                    on_file(line.rstrip("\n").removeprefix("./"))
        stderr.raise_on_failure(process.returncode, str(target))
    return file_count


@contextmanager
def stream_input(
    command: NodeCommand, description: str, *, stdout: int | None = None, own_session: bool = False
) -> Iterator[IO[bytes]]:
    """Run a command and yield its stdin. Raise a RemoteError if it fails."""
    with ErrorOutput() as stderr:
        with command.running(
            stdin=subprocess.PIPE, stdout=stdout, stderr=stderr.stream, own_session=own_session
        ) as process:
            assert process.stdin is not None
            # If the command exits early, its stderr gives the reason.
            with suppress(BrokenPipeError):
                yield process.stdin
            with suppress(BrokenPipeError):
                process.stdin.close()
        stderr.raise_on_failure(process.returncode, description)


def run_with_input(command: NodeCommand, blocks: Iterable[bytes], description: str) -> None:
    # Keep Ctrl-C from the command: this process may need to finish first. The command exits at end of input.
    with stream_input(command, description, stdout=subprocess.DEVNULL, own_session=True) as stream:
        for block in blocks:
            stream.write(block)


class ErrorOutput:
    """Capture a command's stderr in a temporary file. A pipe could fill up while only stdout is being read."""

    def __enter__(self) -> ErrorOutput:
        self.stream = tempfile.TemporaryFile()
        return self

    def __exit__(self, *_error: object) -> None:
        self.stream.close()

    def problem(self, code: int) -> str:
        """Return the last relevant error line, or "" if the exit code is 0."""
        if code == 0:
            return ""
        self.stream.seek(0)
        lines = [line.strip() for line in self.stream.read().decode(errors="replace").splitlines() if line.strip()]
        # MariaDB quotes the failed statement over several lines.
        lines = [line for line in lines if line.startswith("ERROR ")] or lines
        # tar's final line does not give the cause.
        lines = [line for line in lines if not line.startswith(TAR_EXIT_MESSAGES)] or lines
        return lines[-1] if lines else describe_exit(code)

    def raise_on_failure(self, code: int, description: str, success_codes: Sequence[int] = (0,)) -> None:
        if code not in success_codes:
            raise RemoteError(f"{description}: {self.problem(code)}")
