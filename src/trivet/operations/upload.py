# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings a folder into a mount by rsync: only what differs, and from where an earlier run ended."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import SHELL, ApplicationClient

RSYNC = (
    *("rsync", "--recursive", "--links", "--hard-links", "--times", "--omit-dir-times", "--omit-link-times"),
    # To the nanosecond: a file may change within a second and keep its size.
    "--modify-window=-1",
    # Customers never get half a file.
    "--partial-dir=.rsync-partial",
    *("--chmod=u+rwX", "--protect-args", "--blocking-io", "--8-bit-output", "--stats", "--out-format=%i %n"),
)
SERVER = 'read -ra words && exec "${words[@]}"'
"""Runs in the application. Its first line is the command that rsync wants there, which has no file name in it."""
NOT_FOUND, VANISHED = 127, 24
"""Exit codes of a shell without the program, and of rsync when a file went meanwhile."""
_FILES = re.compile(r"Number of files: .*\breg: ([\d,]+)")


@dataclass(frozen=True, slots=True)
class Uploaded:
    """How many files a folder has, and how many of them had to be sent."""

    files: int
    sent: int


def upload(
    inside: ApplicationClient, mount: str, source: Path, exclude: Sequence[str], tell: Callable[[str], None]
) -> Uploaded:
    """Have the files of a folder in a mount; nothing is removed. Where a side has no rsync, all of them are sent.

    Args:
        exclude: patterns of names that stay, as rsync has them.
        tell: takes the name of each file that is sent.

    Raises:
        InputError: the application has no such mount, or the source is no folder.
        RemoteError: they did not all arrive.
    """
    path = inside.need_mount(mount)
    if not source.is_dir():
        raise InputError(f"{source} is no folder")
    words = [*(f"--exclude={pattern}" for pattern in exclude), f"{source.absolute()}/", f"node:{path}/"]
    if shutil.which(RSYNC[0]) and (done := _by_rsync(inside, words, path, tell)):
        return done
    if exclude:
        raise InputError(f"--exclude needs rsync, here and on {inside.node.name}", "apt-get install rsync")
    number = inside.upload(mount, source, tell)
    return Uploaded(number, number)


def _by_rsync(
    inside: ApplicationClient, words: Sequence[str], path: str, tell: Callable[[str], None]
) -> Uploaded | None:
    """None where the node has no rsync.

    The connection is made as for every command, with its bastion, sudo and banner; rsync is handed both its ends.
    """
    command = inside.shell([SHELL, "-c", SERVER], terminal=False).read
    with tempfile.TemporaryFile("a+b") as said:
        with command.running(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=said) as node:
            assert node.stdin is not None and node.stdout is not None
            to, back = node.stdin.fileno(), node.stdout.fileno()
            # rsync waits for the end of this shell, which comes with that of the node's output.
            joined = f"""{SHELL} -c 'echo "$*" >&{to}; cat <&0 >&{to} & exec cat <&{back} {to}>&-'"""
            with subprocess.Popen(
                [*RSYNC, f"--rsh={joined}", *words],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=said,
                pass_fds=(to, back),
                env={**os.environ, "LC_ALL": "C"},
            ) as rsync:
                assert rsync.stdout is not None
                node.stdin.close()
                try:
                    done = _counted(rsync.stdout, tell)
                except BaseException:
                    rsync.terminate()
                    raise
        if rsync.returncode in (0, VANISHED):
            return done
        if node.returncode == NOT_FOUND:
            return None
        said.seek(0)
        why = "; ".join(said.read().decode(errors="replace").strip().splitlines()[:3])
    raise RemoteError(f"{path} of {inside.node.name}: {why}", "run it again: what has arrived is not sent twice")


def _counted(lines: Iterable[bytes], tell: Callable[[str], None]) -> Uploaded:
    files = sent = 0
    for line in lines:
        text = line.decode(errors="replace").removesuffix("\n")
        if text.startswith("<f"):
            sent += 1
            tell(text.partition(" ")[2])
        elif found := _FILES.match(text):
            files = int(found[1].replace(",", ""))
    return Uploaded(files, sent)
