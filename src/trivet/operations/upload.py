# SPDX-License-Identifier: GPL-3.0-or-later
"""Upload a directory into a mount with rsync, which skips unchanged files and resumes partial ones."""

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
    # Compare times to the nanosecond: a file may change within a second and keep its size.
    "--modify-window=-1",
    # Never serve a partial file.
    "--partial-dir=.rsync-partial",
    *("--chmod=u+rwX", "--protect-args", "--blocking-io", "--8-bit-output", "--stats", "--out-format=%i %n"),
)
SERVER = 'read -ra words && exec "${words[@]}"'
"""Runs in the application, and executes rsync's server command from its first input line, which has no file names."""
NOT_FOUND, VANISHED = 127, 24
"""The shell's exit code for a missing program, and rsync's for a file that disappeared during the transfer."""
_FILES = re.compile(r"Number of files: .*\breg: ([\d,]+)")


@dataclass(frozen=True, slots=True)
class UploadResult:
    """The number of files in the directory, and the number that were sent."""

    files: int
    sent: int


def upload(
    client: ApplicationClient, mount: str, source: Path, exclude: Sequence[str], on_file: Callable[[str], None]
) -> UploadResult:
    """Copy a directory's files into a mount, and delete nothing. If either side lacks rsync, send all files.

    Args:
        exclude: rsync patterns of files to skip.
        on_file: Called with the name of each file that is sent.
    """
    path = client.mount_path(mount)
    if not source.is_dir():
        raise InputError(f"{source} is not a directory")
    arguments = [*(f"--exclude={pattern}" for pattern in exclude), f"{source.absolute()}/", f"node:{path}/"]
    if shutil.which(RSYNC[0]) and (result := _upload_with_rsync(client, arguments, path, on_file)):
        return result
    if exclude:
        raise InputError(f"--exclude requires rsync on this machine and on {client.node.name}", "apt-get install rsync")
    count = client.upload(mount, source, on_file)
    return UploadResult(count, count)


def _upload_with_rsync(
    client: ApplicationClient, arguments: Sequence[str], path: str, on_file: Callable[[str], None]
) -> UploadResult | None:
    """Upload with rsync, or return None if the node does not have it.

    Trivet opens the connection itself, to handle the bastion, sudo and banner, and passes its pipes to rsync.
    """
    command = client.shell([SHELL, "-c", SERVER], terminal=False).read
    with tempfile.TemporaryFile("a+b") as errors:
        with command.running(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as node:
            assert node.stdin is not None and node.stdout is not None
            write_fd, read_fd = node.stdin.fileno(), node.stdout.fileno()
            # rsync waits for this shell to exit, which it does when the node's output ends.
            remote_shell = (
                f"""{SHELL} -c 'echo "$*" >&{write_fd}; cat <&0 >&{write_fd} & exec cat <&{read_fd} {write_fd}>&-'"""
            )
            with subprocess.Popen(
                [*RSYNC, f"--rsh={remote_shell}", *arguments],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=errors,
                pass_fds=(write_fd, read_fd),
                env={**os.environ, "LC_ALL": "C"},
            ) as rsync:
                assert rsync.stdout is not None
                node.stdin.close()
                try:
                    result = _parse_rsync_output(rsync.stdout, on_file)
                except BaseException:
                    rsync.terminate()
                    raise
        if rsync.returncode in (0, VANISHED):
            return result
        if node.returncode == NOT_FOUND:
            return None
        errors.seek(0)
        reason = "; ".join(errors.read().decode(errors="replace").strip().splitlines()[:3])
    raise RemoteError(
        f"cannot upload to {path} on {client.node.name}: {reason}", "run the command again; uploaded files are skipped"
    )


def _parse_rsync_output(lines: Iterable[bytes], on_file: Callable[[str], None]) -> UploadResult:
    files = sent = 0
    for line in lines:
        text = line.decode(errors="replace").removesuffix("\n")
        if text.startswith("<f"):
            sent += 1
            on_file(text.partition(" ")[2])
        elif match := _FILES.match(text):
            files = int(match[1].replace(",", ""))
    return UploadResult(files, sent)
