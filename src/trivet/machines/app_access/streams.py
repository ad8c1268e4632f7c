# SPDX-License-Identifier: GPL-3.0-or-later
"""Input and output of a command on a node, and its own words when it fails."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Protocol

from trivet.errors import RemoteError
from trivet.machines.remote import NodeCommand
from trivet.node.health.external import silent_end

BLOCK_BYTES = 1024 * 1024
TAR_GIVES_UP = ("tar: Error is not recoverable", "tar: Exiting with failure status")


class Sink(Protocol):
    """Takes bytes, as a file does."""

    def write(self, block: bytes, /) -> int:
        """Take some."""


@contextmanager
def output_of(command: NodeCommand, what: str, ended_well: Sequence[int] = (0,)) -> Iterator[IO[bytes]]:
    """What a command writes, as it comes.

    Raises:
        RemoteError: it ends with another exit code, in its own words.
    """
    with ErrorOutput() as said:
        with command.read.running(stdout=subprocess.PIPE, stderr=said.stream) as process:
            assert process.stdout is not None
            try:
                yield process.stdout
                process.stdout.read()
            except RemoteError as error:
                # Who takes an output that ends too early complains of that; the command says why it ended.
                process.stdout.close()
                if process.wait() in ended_well:
                    raise
                raise RemoteError(f"{what}: {said.problem(process.returncode)}") from error
        said.need(process.returncode, what, ended_well)


def unpacked(stream: IO[bytes], target: Path, tell: Callable[[str], None]) -> int:
    """Unpack an archive as GNU tar does it, which lets nothing lead out of the folder. How many files it has.

    Python's own filter of what leads out came after Debian 12 (3.11.4).
    """
    words = ["tar", "--extract", "--verbose", "--no-same-owner", "--no-overwrite-dir", "--directory", str(target)]
    number = 0
    with ErrorOutput() as said:
        with subprocess.Popen(
            words, stdin=stream, stdout=subprocess.PIPE, stderr=said.stream, text=True, errors="replace"
        ) as process:
            assert process.stdout is not None
            for line in process.stdout:
                if not line.endswith("/\n"):
                    number += 1
                    tell(line.rstrip("\n").removeprefix("./"))
        said.need(process.returncode, str(target))
    return number


def fed(command: NodeCommand, blocks: Iterable[bytes], what: str) -> None:
    """Run a command that reads these.

    Raises:
        RemoteError: it ends with another exit code than 0, in its own words.
    """
    with ErrorOutput() as said:
        # Ctrl-C is for this program, which may have to finish first. The command ends with its input.
        with command.running(
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=said.stream, own_session=True
        ) as process:
            assert process.stdin is not None
            # What the command says is why it does not take more.
            with suppress(BrokenPipeError):
                for block in blocks:
                    process.stdin.write(block)
            with suppress(BrokenPipeError):
                process.stdin.close()
        said.need(process.returncode, what)


def copy(source: IO[bytes], target: Sink, tell: Callable[[int], None]) -> None:
    total = 0
    while block := source.read(BLOCK_BYTES):
        target.write(block)
        total += len(block)
        tell(total)


class ErrorOutput:
    """What a command says on standard error: a file, since nobody reads it while its output is read."""

    def __enter__(self) -> ErrorOutput:
        self.stream = tempfile.TemporaryFile()
        return self

    def __exit__(self, *_error: object) -> None:
        self.stream.close()

    def problem(self, code: int) -> str:
        """Why it failed, in its last words; empty when it did not."""
        if code == 0:
            return ""
        self.stream.seek(0)
        lines = [line.strip() for line in self.stream.read().decode(errors="replace").splitlines() if line.strip()]
        # The database quotes what it refuses, over several lines.
        lines = [line for line in lines if line.startswith("ERROR ")] or lines
        # The last words of tar say only that it gives up.
        lines = [line for line in lines if not line.startswith(TAR_GIVES_UP)] or lines
        return lines[-1] if lines else silent_end(code)

    def need(self, code: int, what: str, ended_well: Sequence[int] = (0,)) -> None:
        """Raise for an exit code.

        Raises:
            RemoteError: it is none of those that are well.
        """
        if code not in ended_well:
            raise RemoteError(f"{what}: {self.problem(code)}")
