# SPDX-License-Identifier: GPL-3.0-or-later
"""The store of backups: a repository of restic, which encrypts and deduplicates what it takes.

What belongs together is told by tags: ``backup=ID`` and ``part=…``.
"""

from __future__ import annotations

import contextlib
import datetime
import fcntl
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import IO, Any, NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.services.backup.restic_errors import Unread, explained, lock_of, lock_refused, unread_of
from trivet.node.services.backup.settings import Settings
from trivet.node.specs.backup import DIRECTORY

CACHE = DIRECTORY.default / "cache"
CHECK_SECONDS = 60.0
"""A store that is away refuses at once, or says nothing."""
ASK_SECONDS = 300.0
SAVE_SECONDS = 600.0
PRUNE_SECONDS = 6 * 3600.0
PATIENCE_SECONDS = 600.0
"""How long others may have the store for themselves, as they do to remove what nobody needs."""
FORGET_SECONDS = 30.0
"""How long a query waits for the lock. Every backup ends with a short `forget`, which needs the store alone."""
PAUSE_SECONDS = 5.0
PRUNING = DIRECTORY.default / "pruning"
"""Is there while this node has the store for itself, and stays when it dies meanwhile."""
INCOMPLETE = 3
"""restic has taken everything but some files."""
LOCKED = ("already locked", "unable to create lock")
READING = ("cat", "dump", "list", "ls", "restore", "snapshots")
"""Commands that can do without a lock, which a full store cannot take."""
GENTLE = {"GOMAXPROCS": "1", "GOGC": "20"}
"""One core at most, and less memory for more of it: customers are on the same machine."""


@dataclass(frozen=True)
class Snapshot:
    """Something that the store has.

    Attributes:
        time: when it was taken, epoch seconds.
        tags: by their names.
    """

    id: str
    time: float
    tags: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Saved:
    """What was taken into the store.

    Attributes:
        bytes: that were read.
        added: bytes that the store did not have yet.
        unread: files that it lacks, since they could not be read.
    """

    snapshot: str
    files: int
    bytes: int
    added: int
    unread: tuple[Unread, ...] = ()


class Refusal(AgentError):
    """restic did not take something.

    Attributes:
        errors: what it said.
    """

    def __init__(self, errors: str) -> None:
        super().__init__(explained(errors))
        self.errors = errors


class Store:
    """The repository of an environment. Every call raises ``AgentError`` with restic's own words when it fails."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._locks = True

    def ensure(self) -> bool:
        """Have the repository; whether it was made now."""
        done = self._attempt(["cat", "config"], ASK_SECONDS)
        if done.returncode == 0:
            return False
        if "unable to open config file" not in done.stderr and "does not exist" not in done.stderr:
            raise AgentError(explained(done.stderr))
        self.run(["init"])
        return True

    def check(self) -> None:
        """Raise at once when the store cannot be opened."""
        self.run(["cat", "config"], CHECK_SECONDS)

    def free(self) -> None:
        """Wait until nobody has the store for themselves; what a dead process holds is taken from it.

        Raises:
            AgentError: somebody has it still, or it cannot be opened.
        """
        self.run(["cat", "config"], CHECK_SECONDS, PATIENCE_SECONDS)

    def snapshots(self, **tags: str) -> list[Snapshot]:
        """What the store has of this environment, the oldest first.

        Args:
            tags: that it must have.
        """
        wanted = ["--tag", ",".join(f"{name}={value}" for name, value in tags.items())] if tags else []
        return self._listed(["--host", self._settings.environment, *wanted])

    def everything(self) -> tuple[list[Snapshot], tuple[str, ...]]:
        """What the store has of this environment, the oldest first, and ids of snapshots that it cannot tell of.

        restic leaves out a snapshot that it cannot read, and ends as if nothing were wrong.
        """
        # The names first: a snapshot that is made meanwhile must not look like one that cannot be read.
        names = set(self.run(["list", "snapshots"]).split())
        found = self._listed(["--host", self._settings.environment])
        unknown = names - {item.id for item in found}
        if unknown:
            # A store may have other environments too.
            unknown -= {item.id for item in self._listed([])}
        return found, tuple(sorted(unknown))

    def _listed(self, wanted: Sequence[str]) -> list[Snapshot]:
        said = json.loads(self.run(["snapshots", "--json", *wanted]) or "[]")
        return sorted((_snapshot(item) for item in said or ()), key=lambda item: item.time)

    def save(self, name: str, content: str, tags: Mapping[str, str]) -> Saved:
        """Take a text as a file."""
        with tempfile.TemporaryFile() as stream:
            stream.write(content.encode())
            stream.seek(0)
            return self.take(["--stdin", "--stdin-filename", name], tags, stdin=stream)

    def take(
        self,
        what: Sequence[str],
        tags: Mapping[str, str],
        seconds: float = SAVE_SECONDS,
        *,
        partly: bool = False,
        stdin: IO[bytes] | None = None,
    ) -> Saved:
        """Take files, a second time when only the store itself was in the way.

        Args:
            what: options and paths.
            seconds: that it may take.
            partly: also without files that cannot be read.
            stdin: a file to read from its begin.

        Raises:
            AgentError: they were not taken.
        """

        def taken(words: Sequence[str]) -> Saved:
            if stdin is not None:
                stdin.seek(0)
            with self.taking(words, tags, stdin or subprocess.DEVNULL) as taking:
                return taking.result(seconds, partly=partly)

        try:
            return taken(what)
        except Refusal as refusal:
            if lock_of(refusal.errors):
                self.free()
                return taken(what)
            if "loading snapshot" not in refusal.errors:
                raise
        # restic 0.14 looks through all snapshots for one to compare with, and ends at one that is damaged.
        before = self.snapshots(part=tags["part"])[-1:]
        return taken([*(["--parent", before[0].id] if before else ["--force"]), *what])

    @contextlib.contextmanager
    def taking(
        self, what: Sequence[str], tags: Mapping[str, str], stdin: IO[bytes] | int = subprocess.DEVNULL
    ) -> Iterator[Taking]:
        """Take something into the store; it is ended when the context is left before its end."""
        tagged = [word for name, value in tags.items() for word in ("--tag", f"{name}={value}")]
        words = ["backup", "--json", "--host", self._settings.environment, *tagged, *what]
        with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
            process = subprocess.Popen(
                self._words(words), stdin=stdin, stdout=output, stderr=errors, env=self._environment()
            )
            try:
                yield Taking(process, output, errors)
            finally:
                if process.poll() is None:
                    process.terminate()
                    process.wait()

    def read(self, snapshot: str, path: str) -> str:
        """The text of a file."""
        try:
            return self.run(["dump", snapshot, path])
        except AgentError:
            # What restic has of a store that was damaged for a time stays in its cache.
            return self.run(["--no-cache", "dump", snapshot, path])

    def dump(self, snapshot: str, path: str, target: IO[bytes] | int) -> None:
        """Write a file, or a folder as a tar archive, to a stream; from the store itself, not from the cache."""
        done = self._streamed(["dump", snapshot, path], target)
        if done.returncode != 0:
            raise AgentError(f"{path} of {snapshot}: {explained(done.stderr)}")

    def become(self, words: Sequence[str]) -> NoReturn:
        """End this process with the output and the exit code of restic, which uses no cache."""
        done = self._streamed(words, None)
        sys.stderr.write(done.stderr)
        sys.exit(done.returncode)

    def _streamed(self, words: Sequence[str], target: IO[bytes] | int | None) -> subprocess.CompletedProcess[str]:
        """Another node may take the lock just after :meth:`free`. restic then fails before it writes anything."""
        until = time.monotonic() + PATIENCE_SECONDS
        while True:
            self.free()
            done = subprocess.run(
                self._words(["--no-cache", *words]),
                stdout=target,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                env=self._environment(),
                check=False,
            )
            if done.returncode == 0 or not lock_of(done.stderr) or time.monotonic() >= until:
                return done
            time.sleep(PAUSE_SECONDS)

    def forget(self, snapshots: Sequence[str], *, prune: bool = False) -> None:
        """Have the store keep these no more; with ``prune`` what only they had is removed."""
        if not snapshots or self._settings.append_only:
            return
        if not prune:
            self.run(["forget", *snapshots])
            return
        with _noted():
            try:
                self.run(["forget", "--prune", *snapshots], PRUNE_SECONDS, PATIENCE_SECONDS)
            except AgentError:
                self._attempt(["unlock"], ASK_SECONDS)
                raise

    def tidy(self) -> None:
        """Take back the lock of a process of this node that was killed: other nodes may not before it is old."""
        if not PRUNING.exists():
            return
        with PRUNING.open("a") as stream, contextlib.suppress(BlockingIOError):
            fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self._attempt(["unlock"], ASK_SECONDS)
            PRUNING.unlink(missing_ok=True)

    def run(self, words: Sequence[str], seconds: float = ASK_SECONDS, patience: float = 0.0) -> str:
        """What restic says to a command.

        Args:
            seconds: that it may take.
            patience: seconds to wait for those who have the store for themselves.
        """
        if "restore" in words[:2]:
            patience = PATIENCE_SECONDS
        elif {"dump", "list", "ls", "snapshots"}.intersection(words[:2]):
            patience = min(PATIENCE_SECONDS, FORGET_SECONDS)
        until = time.monotonic() + patience
        done = self._attempt(words, seconds)
        if done.returncode != 0 and any(said in done.stderr for said in LOCKED):
            # Of a machine that lost its power while it had the lock: restic tells it by its age and its process.
            self._attempt(["unlock"], ASK_SECONDS)
            done = self._attempt(words, seconds)
        while done.returncode != 0 and lock_of(done.stderr) and time.monotonic() < until:
            time.sleep(PAUSE_SECONDS)
            done = self._attempt(words, seconds)
        if done.returncode != 0 and self._locks and words[0] in READING and lock_refused(done.stderr):
            self._locks = False
            done = self._attempt(words, seconds)
        if done.returncode != 0:
            raise AgentError(explained(done.stderr))
        return done.stdout

    def _attempt(self, words: Sequence[str], seconds: float) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                self._words(words),
                capture_output=True,
                text=True,
                errors="replace",
                stdin=subprocess.DEVNULL,
                env=self._environment(),
                timeout=seconds,
                check=False,
            )
        except subprocess.TimeoutExpired as problem:
            said = problem.stderr.decode(errors="replace") if isinstance(problem.stderr, bytes) else ""
            why = f": {explained(said)}" if said.strip() else ""
            raise AgentError(f"the store does not answer within {seconds:.0f} s{why}") from problem
        except OSError as problem:
            raise AgentError(f"restic: {problem}") from problem

    def _words(self, words: Sequence[str]) -> list[str]:
        options = [word for option in self._settings.options for word in ("--option", option)]
        cache = [] if "--no-cache" in words else ["--cache-dir", str(CACHE)]
        lock = [] if self._locks or not set(READING).intersection(words[:2]) else ["--no-lock"]
        return ["restic", *cache, *lock, *options, *words]

    def _environment(self) -> dict[str, str]:
        return {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": str(CACHE),
            "TMPDIR": os.environ.get("TMPDIR", "/var/tmp"),
            **GENTLE,
            **self._settings.variables,
            "RESTIC_REPOSITORY": self._settings.repository,
            "RESTIC_PASSWORD": self._settings.password,
        }


class Taking:
    """Something that the store is taking."""

    def __init__(self, process: subprocess.Popen[bytes], output: IO[str], errors: IO[str]) -> None:
        self.process = process
        self._output = output
        self._errors = errors

    def result(self, seconds: float = SAVE_SECONDS, *, partly: bool = False) -> Saved:
        """Wait for its end. A file that was removed meanwhile is no part of it.

        Args:
            seconds: at most.
            partly: also without files that cannot be read.

        Raises:
            AgentError: it was not taken whole.
        """
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired as problem:
            raise AgentError(f"the store takes nothing within {seconds:.0f} s") from problem
        self._output.seek(0)
        self._errors.seek(0)
        said = self._errors.read()
        unread = unread_of(said) if code == INCOMPLETE else ()
        if code not in (0, INCOMPLETE) or unread is None:
            raise Refusal(said)
        if unread and not partly:
            raise AgentError(f"{unread[0].path} cannot be read: {unread[0].reason}")
        return replace(_saved(self._output), unread=unread)


@contextlib.contextmanager
def _noted() -> Iterator[None]:
    """Have a note that only a process which was killed leaves behind."""
    PRUNING.parent.mkdir(parents=True, exist_ok=True, mode=0o711)
    with PRUNING.open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        try:
            yield
        finally:
            PRUNING.unlink(missing_ok=True)


def _saved(lines: IO[str]) -> Saved:
    for line in lines:
        said: dict[str, Any] = json.loads(line)
        if said.get("message_type") == "summary":
            files = int(said["files_new"]) + int(said["files_changed"]) + int(said["files_unmodified"])
            return Saved(said["snapshot_id"], files, int(said["total_bytes_processed"]), int(said["data_added"]))
    raise AgentError("restic does not say what it has taken")


def _snapshot(said: Mapping[str, Any]) -> Snapshot:
    pairs = (tag.partition("=") for tag in said.get("tags") or ())
    # Nanoseconds, which datetime does not read.
    moment, zone = said["time"][:19], said["time"][19:].lstrip(".0123456789")
    time = datetime.datetime.fromisoformat(moment + zone.replace("Z", "+00:00")).timestamp()
    return Snapshot(said["id"], time, {name: value for name, _, value in pairs})
