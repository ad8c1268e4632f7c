# SPDX-License-Identifier: GPL-3.0-or-later
"""The releases of this node, and those that the shared volume keeps for nodes that were away."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import re
import shutil
import stat
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.health import formats
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.disk_space import room
from trivet.node.services.application.instance import NAME as INSTANCE_NAME
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOME, RELEASES, STORE
from trivet.node.specs.files import MOUNT

NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}-[0-9a-f]{12}")
KEPT = 5
"""Releases beside the one that customers get; a roll-back goes to one of them."""
UNPACK_SECONDS = 900.0
BLOCK = 1024 * 1024
RECORD = "current.json"
LOCK = ".lock"
ABANDONED_SECONDS = 3600.0
READ_BY_ALL = 0o755
"""Of each folder of a release: PHP runs as an account that does not own them."""


class Store:
    """The folder of the shared volume. Raises ``AgentError`` where the volume is not mounted."""

    def __init__(self, config: NodeConfig) -> None:
        self.mount = config.terms[MOUNT]
        self.directory = self.mount / STORE

    def ready(self) -> None:
        """Have the folder.

        Raises:
            AgentError: the volume is not mounted.
        """
        if not is_mounted(self.mount):
            raise AgentError(f"{self.mount} is not mounted")
        for folder in (self.directory, self.directory / "releases", self.directory / "instances"):
            folder.mkdir(mode=0o700, exist_ok=True)

    def archive(self, release: str) -> Path:
        """Where the archive of a release is."""
        if not NAME.fullmatch(release):
            raise AgentError(f"{release!r} is no name of a release")
        return self.directory / "releases" / f"{release}.tar.zst"

    def receive(self, release: str, sha256: str, source: BinaryIO) -> bool:
        """Take an archive; whether it was not there yet.

        Raises:
            AgentError: what comes is not what was announced.
        """
        self.ready()
        path = self.archive(release)
        if path.exists() and checksum(path) == sha256:
            return False
        self._remove_abandoned()
        # A runner that was killed may still be sending: of the same archive, but into a file of its own.
        staged = path.with_name(f"{path.name}.{os.getpid()}.part")
        try:
            with staged.open("wb") as target:
                shutil.copyfileobj(source, target, BLOCK)
                target.flush()
                os.fsync(target.fileno())
            if checksum(staged) != sha256:
                raise AgentError(f"the archive of {release} did not arrive whole")
            staged.replace(path)
        except OSError as problem:
            raise AgentError(
                f"the archive of {release} cannot be kept on {self.mount}: {problem.strerror}"
            ) from problem
        finally:
            staged.unlink(missing_ok=True)
        return True

    def _remove_abandoned(self) -> None:
        """Remove what was being sent by runners that were killed."""
        for left in (self.directory / "releases").glob("*.part"):
            with suppress(FileNotFoundError):
                if time.time() - left.stat().st_mtime > ABANDONED_SECONDS:
                    left.unlink()

    def record(self, instance: Instance) -> None:
        """Have every node that comes back take this instance before it serves."""
        self.ready()
        replace_file(self.directory / "instances" / f"{instance.name}.json", json.dumps(instance.to_dict()), PRIVATE)
        replace_file(
            self.directory / RECORD, json.dumps({"instance": instance.name, "release": instance.release}), PRIVATE
        )

    def recorded(self) -> Instance | None:
        """The instance of the environment; None when there is none yet.

        Raises:
            AgentError: the volume is not mounted, or has only half of it.
        """
        if not is_mounted(self.mount):
            raise AgentError(f"{self.mount} is not mounted")
        path = self.directory / RECORD
        if not path.exists():
            return None
        try:
            name = formats.SERVED_INSTANCE.checked(json.loads(path.read_text(encoding="utf-8")))["instance"]
            text = (self.directory / "instances" / f"{name}.json").read_text(encoding="utf-8")
            return Instance.from_dict(json.loads(text))
        except (OSError, ValueError, KeyError, TypeError) as problem:
            raise AgentError(f"{path} cannot be read: {problem}") from problem

    def described(self, name: str) -> Instance:
        """An instance that served on this environment.

        Raises:
            AgentError: the volume does not have it any more.
        """
        path = self.directory / "instances" / f"{name}.json"
        if not INSTANCE_NAME.fullmatch(name) or not path.is_file():
            raise AgentError(f"the shared volume has no instance {name}")
        return Instance.from_dict(json.loads(path.read_text(encoding="utf-8")))

    def kept(self) -> list[Instance]:
        """The instances that a rollback can return to. One that cannot be read is not among them."""
        instances = []
        for path in sorted((self.directory / "instances").glob("*.json")):
            with suppress(AgentError, OSError, ValueError):
                instances.append(self.described(path.stem))
        return instances

    def prune(self) -> list[str]:
        """Remove the oldest archives, with the instances of their releases; names of the releases.

        By what the volume itself has: a node that was away has fewer releases than the others may go back to.
        """
        recorded = self.recorded()
        self._remove_abandoned()
        archives = sorted((self.directory / "releases").glob("*.tar.zst"), key=lambda path: path.stat().st_mtime)
        kept = {one.release for one in recorded.together} if recorded else set()
        gone = surplus([release_of(path) for path in archives if release_of(path) not in kept])
        for release in gone:
            for path in (self.directory / "instances").glob(f"{release}-*.json"):
                path.unlink(missing_ok=True)
            self.archive(release).unlink(missing_ok=True)
        return gone


def surplus(spare: Sequence[str]) -> list[str]:
    """Releases beyond the last ``KEPT`` of each application, which are given with the oldest first."""
    own = {name: [other for other in spare if application_of(other) == application_of(name)] for name in spare}
    return [name for name in spare if own[name].index(name) < len(own[name]) - KEPT]


def application_of(release: str) -> str:
    """The application that a release is of."""
    return release.rpartition("-")[0]


def release_of(archive: Path) -> str:
    """The release that an archive is of."""
    return archive.name.removesuffix(".tar.zst")


def checksum(path: Path) -> str:
    """SHA-256 of a file."""
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def present() -> list[str]:
    """Names of the releases that this node has, the one unpacked last at the end."""
    found = [path for path in RELEASES.default.glob("*") if NAME.fullmatch(path.name)]
    return [path.name for path in sorted(found, key=lambda path: path.stat().st_mtime)]


def unpack(store: Store, release: str, sha256: str) -> bool:
    """Have the code of a release on this node; whether it was not there yet, or others could not read it.

    Raises:
        AgentError: the volume does not have the archive, it is another one, or it does not unpack.
    """
    place = RELEASES.default / release
    archive = store.archive(release)
    RELEASES.default.mkdir(exist_ok=True)
    if not RELEASES.default.stat().st_mode & stat.S_IXOTH:
        RELEASES.default.chmod(READ_BY_ALL)
    if place.is_dir():
        return _opened(place)
    if not archive.is_file():
        raise AgentError(f"the shared volume has no archive of {release}")
    if checksum(archive) != sha256:
        raise AgentError(f"the archive of {release} on the shared volume is not the one that was built")
    with (RELEASES.default / LOCK).open("w") as lock:
        # A runner that was killed may have left a node that is still unpacking.
        fcntl.flock(lock, fcntl.LOCK_EX)
        return not place.is_dir() and _unpacked(archive, release, place)


def _opened(place: Path) -> bool:
    """Have a release that was unpacked with a narrow umask read by all; whether it was not."""
    if place.stat().st_mode & READ_BY_ALL == READ_BY_ALL:
        return False
    run_command(["chmod", "--recursive", "u=rwX,go=rX", str(place / "app")], UNPACK_SECONDS)
    place.chmod(READ_BY_ALL)
    return True


def _unpacked(archive: Path, release: str, place: Path) -> bool:
    staged = RELEASES.default / f".{release}"
    shutil.rmtree(staged, ignore_errors=True)
    try:
        staged.mkdir()
        words = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", str(staged), "--no-same-owner"]
        # Not --delay-directory-restore: with it the time of tar 1.35 grows with the square of the folders.
        run_command(["nice", "-n", "10", *words, "--same-permissions"], UNPACK_SECONDS)
        if not (staged / "app").is_dir():
            raise AgentError(f"the archive of {release} has no folder app")
        staged.chmod(READ_BY_ALL)
        # After a power cut there would be a folder of that name with empty files, and it would count as unpacked.
        run_command(["sync", "--file-system", str(staged)], UNPACK_SECONDS)
        staged.rename(place)
    except AgentError as problem:
        left = room(RELEASES.default)
        if left["bytes"] and left["inodes"] != 0:
            raise
        raise AgentError(f"{left['path']} is too full for {release}: {problem}") from problem
    finally:
        shutil.rmtree(staged, ignore_errors=True)
    return True


def make_mount_points(instance: Instance) -> None:
    """Have a folder in the code for each mount: nothing can be mounted where nothing is."""
    for mount in instance.mounts:
        (instance.code / Path(mount.target).relative_to(HOME)).mkdir(mode=0o755, parents=True, exist_ok=True)


def prune(kept: Collection[str]) -> list[str]:
    """Remove the oldest releases beyond ``KEPT`` that nobody needs; their names."""
    gone = surplus([name for name in present() if name not in kept])
    for name in gone:
        shutil.rmtree(RELEASES.default / name, ignore_errors=True)
    _remove_half_made()
    return gone


def _remove_half_made() -> None:
    """Remove what was being unpacked when its agent was killed, unless another one is at it now."""
    with suppress(FileNotFoundError, BlockingIOError), (RELEASES.default / LOCK).open("r+") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        for path in RELEASES.default.glob(".*"):
            if NAME.fullmatch(path.name.removeprefix(".")):
                shutil.rmtree(path, ignore_errors=True)


def facts_of_store(store: Store) -> dict[str, Any]:
    """What the volume says: the instance of the environment, the archives that it keeps, and what still fits."""
    recorded = store.recorded()
    archives = sorted(release_of(path) for path in (store.directory / "releases").glob("*.tar.zst"))
    return {
        "recorded": recorded.name if recorded else None,
        "archives": archives,
        "room": {"code": room(RELEASES.default), "volume": room(store.mount)},
    }
