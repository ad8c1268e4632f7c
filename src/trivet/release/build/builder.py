# SPDX-License-Identifier: GPL-3.0-or-later
"""Builders: throw-away containers with the runtime of an application and the tools of a build."""

from __future__ import annotations

import os
import selectors
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from trivet.containers import ephemeral
from trivet.containers.image import Recipe
from trivet.containers.shell import attempt, run, started
from trivet.errors import BuildError
from trivet.release.build.log import Lines
from trivet.release.build.recipe import USER_ID
from trivet.release.build.variables import AUTHORITIES, CACHE

BUILDERS = ephemeral.Kind("trivet-build", "user.trivet.build", 11, "builds")
PACKAGES = ("ca-certificates", "git", "zstd", *ephemeral.PACKAGES)
"""Debian packages that a build needs on this machine beside those of a grid."""
INSIDE = "/run/trivet"
"""Folder of a builder for what a build hands to it, outside of the application."""


class Builder:
    """A running builder.

    Args:
        name: Of the instance.
    """

    def __init__(self, name: str) -> None:
        self.name = name

    def execute(
        self,
        command: Iterable[str],
        *,
        out: Callable[[str], None],
        err: Callable[[str], None],
        seconds: float,
        user: int = USER_ID,
    ) -> int:
        """Run a command in /app and tell what it says while it says it.

        Args:
            command: Program and arguments.
            out: Takes each line of standard output.
            err: Takes each line of standard error.
            seconds: After which it is killed.
            user: As whom it runs.

        Returns:
            Its exit code.

        Raises:
            BuildError: It took too long.
        """
        with started(self._command(command, user), stderr=subprocess.PIPE) as process:
            assert process.stdout is not None and process.stderr is not None
            lines = {process.stdout.fileno(): Lines(out), process.stderr.fileno(): Lines(err)}
            if not _ended_in_time(lines, time.monotonic() + seconds):
                raise BuildError(f"it did not end within {seconds:.0f} s, and was killed. Aborted build.")
            return process.wait()

    def ask(self, command: Iterable[str], *, user: int = USER_ID) -> str:
        """What a command answers that must succeed.

        Raises:
            GridError: It failed.
        """
        return run(self._command(command, user), own_session=True, timeout=300)

    def ask_script(self, script: str, given: str, *, user: int = USER_ID) -> subprocess.CompletedProcess[str]:
        """The result of a script for ``sh`` that reads something on its standard input."""
        command = self._command(["sh", "-c", script], user)
        return attempt(command, stdin=given, own_session=True, timeout=300)

    def write(self, path: str, text: str, *, mode: str = "0400", owner: int = USER_ID) -> None:
        """Write a file of the builder; the text is in no argument that others of this machine could read."""
        run(
            [
                *("incus", "file", "push", "-q", "-p", "--uid", str(owner), "--gid", str(owner), "--mode", mode),
                *("-", f"{self.name}{path}"),
            ],
            stdin=text,
            own_session=True,
        )

    def bring(self, folder: Path, files: Iterable[str]) -> None:
        """Copy files of this machine to /app, whose user owns them.

        Raises:
            BuildError: The builder did not take them.
        """
        command = ["tar", "--extract", "--file=-", "--directory=/app", "--blocking-factor=128", "--ignore-zeros"]
        # Python's tarfile takes a minute for the files of a shop.
        packing = ["env", "--unset=TAR_OPTIONS", "tar", "--create", "--file=-", f"--directory={folder}"]
        packing += ["--numeric-owner", "--blocking-factor=128", "--no-recursion", "--null", "--files-from=-"]
        with tempfile.TemporaryFile() as names, tempfile.TemporaryFile() as said:
            names.writelines(os.fsencode(name) + b"\0" for name in files)
            names.seek(0)
            with started(packing, stdin=names, stderr=said) as source:
                assert source.stdout is not None
                with started(self._command(command, USER_ID), stdin=source.stdout, stderr=said) as target:
                    source.stdout.close()
                    codes = target.wait(), source.wait()
            if any(codes):
                said.seek(0)
                why = said.read().decode(errors="replace").strip()
                raise BuildError(f"the files could not be copied into the builder: {why}")

    def end_processes(self) -> None:
        """End all that still runs for the build's user."""
        attempt(self._command(["pkill", "-KILL", "-u", str(USER_ID)], 0), own_session=True)

    @contextmanager
    def handed_over(self) -> Iterator[IO[bytes]]:
        """A tar file of /app, without what a release never has.

        Raises:
            BuildError: It could not be read to its end.
        """
        command = [
            *("tar", "--create", "--file=-", "--directory=/", "--sort=name", "--format=gnu", "--numeric-owner"),
            *("--hard-dereference", "--anchored", "--exclude=app/.magento", "--exclude=app/.platform"),
            *("--no-anchored", "--exclude=.git", "app"),
        ]
        with started(self._command(command, 0)) as process:
            assert process.stdout is not None
            yield process.stdout
            # Beyond the end of the archive tar pads its last record.
            while process.stdout.read(65536):
                pass
            if process.wait() != 0:
                raise BuildError(f"/app could not be read in the builder: tar ended with {process.returncode}")

    def _command(self, command: Iterable[str], user: int) -> list[str]:
        identity = ["--user", str(user), "--group", str(user), "--cwd", "/app"]
        return ["incus", "exec", "--force-noninteractive", *identity, self.name, "--", *command]


def _ended_in_time(lines: Mapping[int, Lines], deadline: float) -> bool:
    """Tell all that comes; False when it had not ended at the deadline."""
    with selectors.DefaultSelector() as selector:
        for descriptor in lines:
            selector.register(descriptor, selectors.EVENT_READ)
        while selector.get_map():
            left = deadline - time.monotonic()
            if left <= 0:
                return False
            for key, _events in selector.select(left):
                chunk = os.read(key.fd, 65536)
                if chunk:
                    lines[key.fd].feed(chunk)
                else:
                    lines[key.fd].close()
                    selector.unregister(key.fd)
    return True


@contextmanager
def builder(
    recipe: Recipe, *, label: str, cache: Path, with_network: bool, memory_mib: int, progress: ephemeral.Progress
) -> Iterator[Builder]:
    """A builder of its own, removed afterwards whatever happens.

    Args:
        recipe: Of its image.
        label: Says whose build it is.
        cache: Folder of this machine that it sees at /cache.
        with_network: Whether it reaches what this machine reaches.
        memory_mib: What it may use.
        progress: Takes a line of progress.

    Raises:
        GridError: This machine cannot make containers.
    """
    os.chown(cache, USER_ID, USER_ID)
    with ephemeral.container(
        BUILDERS,
        recipe,
        label=label,
        folders={CACHE: cache},
        with_network=with_network,
        memory_mib=memory_mib,
        progress=progress,
        packages=PACKAGES,
    ) as name:
        if with_network:
            # It trusts whom this machine trusts: a company's own authority, too.
            run(["incus", "file", "push", "-q", AUTHORITIES, f"{name}{AUTHORITIES}"], own_session=True)
        yield Builder(name)
