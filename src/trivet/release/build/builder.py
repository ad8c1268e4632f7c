# SPDX-License-Identifier: GPL-3.0-or-later
"""Builders: ephemeral containers with an application's runtime and the build tools."""

from __future__ import annotations

import os
import selectors
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from trivet.containers import ephemeral
from trivet.containers.exec import exec_argv
from trivet.containers.image import Recipe
from trivet.containers.shell import run, run_unchecked, spawn
from trivet.errors import BuildError
from trivet.release.build.log import LineSplitter
from trivet.release.build.recipe import USER_ID
from trivet.release.build.variables import CA_BUNDLE, CACHE

BUILDERS = ephemeral.Kind("trivet-build", "user.trivet.build", 11, "builds")
PACKAGES = ("ca-certificates", "git", "zstd", *ephemeral.PACKAGES)
"""Debian packages that builds need on this machine, in addition to those of a grid."""
RUN_DIRECTORY = "/run/trivet"
"""Directory in the builder, outside the application, for the build's own files."""


class Builder:
    """A running builder container; ``name`` is its Incus instance name."""

    def __init__(self, name: str) -> None:
        self.name = name

    def execute(
        self, command: Iterable[str], *, out: Callable[[str], None], err: Callable[[str], None], seconds: float
    ) -> int:
        """Run a command in /app, pass each stdout line to ``out`` and stderr line to ``err``, and return the exit code.

        Raises:
            BuildError: The command was killed because it ran longer than ``seconds``.
        """
        with spawn(self._command(command, USER_ID), stderr=subprocess.PIPE) as process:
            assert process.stdout is not None and process.stderr is not None
            lines = {process.stdout.fileno(): LineSplitter(out), process.stderr.fileno(): LineSplitter(err)}
            if not _forward_output(lines, time.monotonic() + seconds):
                raise BuildError(f"The command timed out after {seconds:.0f} s and was killed. Aborted build.")
            return process.wait()

    def check_output(self, command: Iterable[str], *, user: int = USER_ID) -> str:
        """Run a command and return its stdout; raise GridError if it fails."""
        return run(self._command(command, user), own_session=True, timeout=300)

    def run_script(self, script: str, stdin: str, *, user: int = USER_ID) -> subprocess.CompletedProcess[str]:
        """Run a ``sh`` script with the given text on stdin, without checking its exit code."""
        command = self._command(["sh", "-c", script], user)
        return run_unchecked(command, stdin=stdin, own_session=True, timeout=300)

    def write(self, path: str, text: str, *, mode: str = "0400", owner: int = USER_ID) -> None:
        """Write a file in the builder. The text goes through stdin, so it does not appear in the process list."""
        options = ["--uid", str(owner), "--gid", str(owner), "--mode", mode]
        run(["incus", "file", "push", "-q", "-p", *options, "-", f"{self.name}{path}"], stdin=text, own_session=True)

    def kill_processes(self) -> None:
        """Kill all processes of the build user, and wait for them. Unlike with ``pkill``, no fork can escape."""
        self.check_output(["sh", "-c", "kill -KILL -1 2>/dev/null; true"])
        self.check_output(["sh", "-c", f"while pgrep -u {USER_ID} >/dev/null; do sleep 0.05; done"], user=0)

    def _command(self, command: Iterable[str], user: int) -> list[str]:
        return exec_argv(self.name, command, user=user, group=user, cwd="/app")


def _forward_output(lines: Mapping[int, LineSplitter], deadline: float) -> bool:
    """Forward output until every stream is closed; return False if the deadline passes first."""
    with selectors.DefaultSelector() as selector:
        for descriptor in lines:
            selector.register(descriptor, selectors.EVENT_READ)
        while selector.get_map():
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            for key, _events in selector.select(remaining):
                if chunk := os.read(key.fd, 65536):
                    lines[key.fd].feed(chunk)
                else:
                    lines[key.fd].close()
                    selector.unregister(key.fd)
    return True


@contextmanager
def builder(
    recipe: Recipe,
    *,
    label: str,
    cache: Path,
    folders: Mapping[str, Path],
    with_network: bool,
    memory_mib: int,
    progress: ephemeral.Progress,
) -> Iterator[Builder]:
    """Start a new builder and always remove it on exit.

    Args:
        label: Identifies the project and application being built.
        cache: Host directory to mount at /cache.
        folders: Other host directories to mount, by their path in the builder.
        with_network: Give the builder outbound network access.

    Raises:
        GridError: This machine cannot create containers.
    """
    os.chown(cache, USER_ID, USER_ID)
    with ephemeral.container(
        BUILDERS,
        recipe,
        label=label,
        folders={CACHE: cache, **folders},
        with_network=with_network,
        memory_mib=memory_mib,
        progress=progress,
        packages=PACKAGES,
    ) as name:
        if with_network:
            # Use the host's CA bundle, which may include a private CA.
            run(["incus", "file", "push", "-q", CA_BUNDLE, f"{name}{CA_BUNDLE}"], own_session=True)
        yield Builder(name)
