# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup repository. restic encrypts and deduplicates its contents.

The tags ``backup=ID`` and ``part=…`` group the snapshots that form one backup.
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
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import IO, Any, NoReturn, TypeVar

from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.services.backup.restic_errors import (
    UnreadableFile,
    cannot_create_lock,
    describe_lock,
    explain_failure,
    unreadable_files,
)
from trivet.node.services.backup.settings import Settings
from trivet.node.specs.backup import DIRECTORY

CACHE = DIRECTORY.default / "cache"
CHECK_SECONDS = 60.0
"""An unreachable repository either fails at once or never responds."""
QUERY_SECONDS = 300.0
SAVE_SECONDS = 600.0
PRUNE_SECONDS = 6 * 3600.0
LOCK_WAIT_SECONDS = 600.0
"""Maximum wait for another process's exclusive lock, such as that of a prune."""
FORGET_SECONDS = 30.0
"""Maximum lock wait for queries. Every backup ends with a short `forget`, which takes an exclusive lock."""
RETRY_SECONDS = 5.0
UPLOAD_ATTEMPTS = 5
"""Every upload of binary logs takes a short exclusive lock, which can begin just before another upload."""
PRUNE_MARKER = DIRECTORY.default / "pruning"
"""Marker file that exists while this node prunes. It remains if the process is killed."""
INCOMPLETE = 3
"""restic's exit code when it created a snapshot but could not read some files."""
LOCKED = ("already locked", "unable to create lock")
READ_ONLY_COMMANDS = ("cat", "dump", "list", "ls", "restore", "snapshots")
"""Commands that can run without a lock, which a full repository cannot create."""
RESOURCE_LIMITS = {"GOMAXPROCS": "1", "GOGC": "20"}
"""Limit restic to one core and trade CPU time for memory, because the machine also serves customers."""

Result = TypeVar("Result")


@dataclass(frozen=True)
class Snapshot:
    """A restic snapshot. ``time`` is in epoch seconds."""

    id: str
    time: float
    tags: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class UploadResult:
    """The result of a ``restic backup``.

    Attributes:
        bytes: Bytes read.
        added: Bytes that were new to the repository.
        unread: Files that were skipped because they could not be read.
    """

    snapshot: str
    files: int
    bytes: int
    added: int
    unread: tuple[UnreadableFile, ...] = ()


class UploadError(AgentError):
    """``restic backup`` failed. ``errors`` is its standard error."""

    def __init__(self, errors: str) -> None:
        super().__init__(explain_failure(errors))
        self.errors = errors


class Repository:
    """An environment's restic repository. Methods raise ``AgentError`` with restic's message on failure."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._locks = True

    def ensure(self) -> bool:
        """Initialize the repository if it does not exist. Return whether it was created."""
        result = self._attempt(["cat", "config"], QUERY_SECONDS)
        # restic reads the lock of another process only after it has opened the repository.
        if result.returncode == 0 or describe_lock(result.stderr):
            return False
        if "unable to open config file" not in result.stderr and "does not exist" not in result.stderr:
            raise AgentError(explain_failure(result.stderr))
        self.run(["init"])
        return True

    def wait_until_unlocked(self) -> None:
        """Wait until the repository has no exclusive lock. Stale locks are removed."""
        self.run(["cat", "config"], CHECK_SECONDS, LOCK_WAIT_SECONDS)

    def snapshots(self, **tags: str) -> list[Snapshot]:
        """Return this environment's snapshots that have the given tags, oldest first."""
        filters = ["--tag", ",".join(f"{name}={value}" for name, value in tags.items())] if tags else []
        return self._list_snapshots(["--host", self._settings.environment, *filters])

    def all_snapshots(self) -> tuple[list[Snapshot], tuple[str, ...]]:
        """Return this environment's snapshots, oldest first, and the IDs of unreadable snapshots.

        restic omits an unreadable snapshot from its list and still exits with 0.
        """
        # List the IDs first, so that a snapshot created in between is not mistaken for an unreadable one.
        names = set(self.run(["list", "snapshots"]).split())
        snapshots = self.snapshots()
        unknown = names - {item.id for item in snapshots}
        if unknown:
            # The repository may contain other environments.
            unknown -= {item.id for item in self._list_snapshots([])}
        return snapshots, tuple(sorted(unknown))

    def _list_snapshots(self, filters: Sequence[str]) -> list[Snapshot]:
        entries = json.loads(self.run(["snapshots", "--json", *filters]) or "[]")
        return sorted((_parse_snapshot(item) for item in entries or ()), key=lambda item: item.time)

    def save(self, name: str, content: str, tags: Mapping[str, str]) -> UploadResult:
        with tempfile.TemporaryFile() as stream:
            stream.write(content.encode())
            return self.upload(["--stdin", "--stdin-filename", name], tags, stdin=stream)

    def upload(
        self,
        arguments: Sequence[str],
        tags: Mapping[str, str],
        seconds: float = SAVE_SECONDS,
        *,
        allow_unreadable: bool = False,
        stdin: IO[bytes] | None = None,
    ) -> UploadResult:
        """Create a snapshot, with retries.

        Args:
            arguments: Options and paths for ``restic backup``.
            allow_unreadable: Succeed even if some files cannot be read.
            stdin: A seekable file, which is read from the start.
        """

        def upload(options: Sequence[str]) -> UploadResult:
            if stdin is not None:
                stdin.seek(0)
            with self.start_upload([*options, *arguments], tags, stdin) as running:
                return running.result(seconds, allow_unreadable=allow_unreadable)

        return self.with_retries(upload, tags["part"])

    def with_retries(self, upload: Callable[[Sequence[str]], Result], part: str) -> Result:
        """Call ``upload``, and again if it fails on a lock or a damaged parent snapshot. Nothing is saved then.

        Args:
            upload: Gets additional options for ``restic backup``, and raises ``UploadError``.
        """
        options: Sequence[str] = ()
        for _ in range(UPLOAD_ATTEMPTS - 1):
            try:
                return upload(options)
            except UploadError as failure:
                if describe_lock(failure.errors):
                    self.wait_until_unlocked()
                elif "loading snapshot" in failure.errors and not options:
                    # restic 0.14 scans all snapshots for a parent, and fails on a damaged one.
                    parents = self.snapshots(part=part)[-1:]
                    options = ["--parent", parents[0].id] if parents else ["--force"]
                else:
                    raise
        return upload(options)

    @contextlib.contextmanager
    def start_upload(
        self, arguments: Sequence[str], tags: Mapping[str, str], stdin: IO[bytes] | None
    ) -> Iterator[Upload]:
        """Start ``restic backup``. It is terminated if the context exits before it finishes."""
        tagged = [word for name, value in tags.items() for word in ("--tag", f"{name}={value}")]
        argv = ["backup", "--json", "--host", self._settings.environment, *tagged, *arguments]
        with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
            process = subprocess.Popen(
                self._command(argv),
                stdin=stdin or subprocess.DEVNULL,
                stdout=output,
                stderr=errors,
                env=self._environment(),
            )
            try:
                yield Upload(process, output, errors)
            finally:
                if process.poll() is None:
                    process.terminate()
                    process.wait()

    def read(self, snapshot: str, path: str) -> str:
        try:
            return self.run(["dump", snapshot, path])
        except AgentError:
            # restic's cache can retain bad data from a temporarily damaged repository.
            return self.run(["--no-cache", "dump", snapshot, path])

    def dump(self, snapshot: str, path: str, target: IO[bytes] | int) -> None:
        """Write a file, or a directory as a tar archive, to a stream, bypassing restic's cache."""
        result = self._run_streaming(["dump", snapshot, path], target)
        if result.returncode != 0:
            raise AgentError(f"{path} of {snapshot}: {explain_failure(result.stderr)}")

    def run_and_exit(self, argv: Sequence[str]) -> NoReturn:
        """Run restic without its cache, pass its output through, and exit with its exit code."""
        result = self._run_streaming(argv, None)
        sys.stderr.write(result.stderr)
        sys.exit(result.returncode)

    def _run_streaming(self, argv: Sequence[str], target: IO[bytes] | int | None) -> subprocess.CompletedProcess[str]:
        """Run restic with streamed output, retrying if another node takes the lock first. Nothing is written then."""
        for _ in attempts(LOCK_WAIT_SECONDS, RETRY_SECONDS):
            self.wait_until_unlocked()
            result = subprocess.run(
                self._command(["--no-cache", *argv]),
                stdout=target,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                env=self._environment(),
                check=False,
            )
            if result.returncode == 0 or not describe_lock(result.stderr):
                break
        return result

    def forget(self, snapshots: Sequence[str], *, prune: bool = False, wait: bool = True) -> None:
        """Delete snapshots.

        Args:
            prune: Also remove the data that only they reference.
            wait: Wait for the locks of other processes.
        """
        if not snapshots or self._settings.append_only:
            return
        lock_wait = LOCK_WAIT_SECONDS if wait else 0.0
        if not prune:
            self.run(["forget", *snapshots], QUERY_SECONDS, lock_wait)
            return
        with _prune_marker():
            try:
                self.run(["forget", "--prune", *snapshots], PRUNE_SECONDS, lock_wait)
            except AgentError:
                self._attempt(["unlock"], QUERY_SECONDS)
                raise

    def remove_stale_prune_lock(self) -> None:
        """Remove the lock left by a killed prune on this node. Other nodes could only remove it once it is old."""
        if not PRUNE_MARKER.exists():
            return
        with PRUNE_MARKER.open("a") as stream, contextlib.suppress(BlockingIOError):
            fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self._attempt(["unlock"], QUERY_SECONDS)
            PRUNE_MARKER.unlink(missing_ok=True)

    def run(self, argv: Sequence[str], seconds: float = QUERY_SECONDS, lock_wait: float = 0.0) -> str:
        """Run a restic command and return its standard output.

        Args:
            lock_wait: Seconds to wait for another process's exclusive lock.
        """
        if "restore" in argv[:2]:
            lock_wait = LOCK_WAIT_SECONDS
        elif {"dump", "list", "ls", "snapshots"}.intersection(argv[:2]):
            lock_wait = min(LOCK_WAIT_SECONDS, FORGET_SECONDS)
        deadline = time.monotonic() + lock_wait
        result = self._attempt(argv, seconds)
        if result.returncode != 0 and any(phrase in result.stderr for phrase in LOCKED):
            # The lock may be left from a power failure. restic detects stale locks by their age and PID.
            self._attempt(["unlock"], QUERY_SECONDS)
            result = self._attempt(argv, seconds)
        while result.returncode != 0 and describe_lock(result.stderr) and time.monotonic() < deadline:
            time.sleep(RETRY_SECONDS)
            result = self._attempt(argv, seconds)
        if (
            result.returncode != 0
            and self._locks
            and argv[0] in READ_ONLY_COMMANDS
            and cannot_create_lock(result.stderr)
        ):
            self._locks = False
            result = self._attempt(argv, seconds)
        if result.returncode != 0:
            raise AgentError(explain_failure(result.stderr))
        return result.stdout

    def _attempt(self, argv: Sequence[str], seconds: float) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                self._command(argv),
                capture_output=True,
                text=True,
                errors="replace",
                stdin=subprocess.DEVNULL,
                env=self._environment(),
                timeout=seconds,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            stderr = error.stderr.decode(errors="replace") if isinstance(error.stderr, bytes) else ""
            detail = f": {explain_failure(stderr)}" if stderr.strip() else ""
            raise AgentError(f"the backup repository did not respond within {seconds:.0f} s{detail}") from error
        except OSError as error:
            raise AgentError(f"restic: {error}") from error

    def _command(self, argv: Sequence[str]) -> list[str]:
        options = [word for option in self._settings.options for word in ("--option", option)]
        cache = [] if "--no-cache" in argv else ["--cache-dir", str(CACHE)]
        lock = [] if self._locks or not set(READ_ONLY_COMMANDS).intersection(argv[:2]) else ["--no-lock"]
        # restic 0.18 otherwise reports a lock on standard output, where the message would become part of the data.
        quiet = [] if "--json" in argv else ["--quiet"]
        return ["restic", *cache, *lock, *quiet, *options, *argv]

    def _environment(self) -> dict[str, str]:
        return {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": str(CACHE),
            "TMPDIR": os.environ.get("TMPDIR", "/var/tmp"),
            **RESOURCE_LIMITS,
            **self._settings.variables,
            "RESTIC_REPOSITORY": self._settings.repository,
            "RESTIC_PASSWORD": self._settings.password,
        }


class Upload:
    def __init__(self, process: subprocess.Popen[bytes], output: IO[str], errors: IO[str]) -> None:
        self.process = process
        self._output = output
        self._errors = errors

    def result(self, seconds: float = SAVE_SECONDS, *, allow_unreadable: bool = False) -> UploadResult:
        """Wait for restic to finish. Files removed during the backup are not an error.

        Args:
            allow_unreadable: Succeed even if some files cannot be read.
        """
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired as error:
            raise AgentError(f"the upload to the backup repository timed out after {seconds:.0f} s") from error
        self._output.seek(0)
        self._errors.seek(0)
        stderr = self._errors.read()
        unread = unreadable_files(stderr) if code == INCOMPLETE else ()
        if code not in (0, INCOMPLETE) or unread is None:
            raise UploadError(stderr)
        if unread and not allow_unreadable:
            raise AgentError(f"cannot read {unread[0].path}: {unread[0].reason}")
        return replace(_parse_summary(self._output), unread=unread)


@contextlib.contextmanager
def _prune_marker() -> Iterator[None]:
    """Hold the prune marker file. Only a killed process leaves it behind."""
    PRUNE_MARKER.parent.mkdir(parents=True, exist_ok=True, mode=0o711)
    with PRUNE_MARKER.open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        try:
            yield
        finally:
            PRUNE_MARKER.unlink(missing_ok=True)


def _parse_summary(lines: IO[str]) -> UploadResult:
    for line in lines:
        message: dict[str, Any] = json.loads(line)
        if message.get("message_type") == "summary":
            files = int(message["files_new"]) + int(message["files_changed"]) + int(message["files_unmodified"])
            return UploadResult(
                message["snapshot_id"], files, int(message["total_bytes_processed"]), int(message["data_added"])
            )
    raise AgentError("restic did not print a backup summary")


def _parse_snapshot(entry: Mapping[str, Any]) -> Snapshot:
    pairs = (tag.partition("=") for tag in entry.get("tags") or ())
    # Nanoseconds, which datetime does not read.
    local_time, zone = entry["time"][:19], entry["time"][19:].lstrip(".0123456789")
    time = datetime.datetime.fromisoformat(local_time + zone).timestamp()
    return Snapshot(entry["id"], time, {name: value for name, _, value in pairs})
