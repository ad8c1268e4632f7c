# SPDX-License-Identifier: GPL-3.0-or-later
"""Releases on this node, and their archives on the shared volume for nodes that rejoin."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import re
import shutil
import stat
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.health import formats
from trivet.node.health.config import NodeConfig
from trivet.node.health.desired_state import Thresholds
from trivet.node.services.application import extract
from trivet.node.services.application.archive_patch import apply_patch
from trivet.node.services.application.instance import NAME as INSTANCE_NAME
from trivet.node.services.application.instance import Instance, read_description
from trivet.node.services.application.segments import BLOCK_BYTES, read_table
from trivet.node.specs.application import HOME, RELEASES, STORE
from trivet.node.specs.files import MOUNT

NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}-[0-9a-f]{12}")
RETAINED_RELEASES = 5
"""Number of inactive releases retained for rollback."""
RECORD = "current.json"
LOCK = ".lock"
ABANDONED_SECONDS = 3600.0
WORLD_READABLE = 0o755
"""Mode of a release's directories. PHP runs as a user that does not own them."""
LIMITS = Thresholds()


class Store:
    """Trivet's directory on the shared volume. Methods raise ``AgentError`` if the volume is not mounted."""

    def __init__(self, config: NodeConfig) -> None:
        self.mount = config.terms[MOUNT]
        self.directory = self.mount / STORE
        self.archives, self.instances = self.directory / "releases", self.directory / "instances"

    @classmethod
    def of(cls, config: Mapping[str, Any]) -> Store:
        """Return the store for the content of ``node.json``."""
        return cls(NodeConfig.from_mapping(config))

    def _check_mounted(self) -> None:
        if not is_mounted(self.mount):
            raise AgentError(f"{self.mount} is not mounted")

    def ready(self) -> None:
        self._check_mounted()
        for directory in (self.directory, self.archives, self.instances):
            directory.mkdir(mode=0o700, exist_ok=True)

    def archive(self, release: str) -> Path:
        if not NAME.fullmatch(release):
            raise AgentError(f"{release!r} is not a valid release name")
        return self.archives / f"{release}.tar.zst"

    def has(self, release: str, sha256: str) -> bool:
        self.ready()
        return self.archive(release).exists() and checksum(self.archive(release)) == sha256

    def related(self, release: str) -> list[Path]:
        """Return the archives of the same application's other releases."""
        paths = sorted(self.archives.glob("*.tar.zst"))
        others = (path for path in paths if release_of(path) != release)
        return [path for path in others if application_of(release_of(path)) == application_of(release)]

    def receive(self, release: str, sha256: str, source: BinaryIO, *, is_patch: bool = False) -> bool:
        """Store an archive and verify its checksum. Return False if it was already stored.

        Args:
            is_patch: ``source`` lacks segments that the related archives have.
        """
        if self.has(release, sha256):
            return False
        self._remove_abandoned()
        # A killed runner may still be uploading the same archive, so each process uses its own file.
        path = self.archive(release)
        staged, digest = path.with_name(f"{path.name}.{os.getpid()}.part"), hashlib.sha256()
        blocks = apply_patch(source, self.related(release)) if is_patch else iter(lambda: source.read(BLOCK_BYTES), b"")
        try:
            with staged.open("wb", buffering=BLOCK_BYTES) as target:
                for block in blocks:
                    digest.update(block)
                    target.write(block)
                target.flush()
                os.fsync(target.fileno())
            if digest.hexdigest() != sha256:
                raise AgentError(f"the archive of {release} is incomplete: checksum mismatch")
            staged.replace(path)
        except OSError as error:
            raise AgentError(f"cannot store the archive of {release} on {self.mount}: {error.strerror}") from error
        except ValueError as error:
            raise AgentError(f"cannot assemble the archive of {release}: {error}") from error
        finally:
            staged.unlink(missing_ok=True)
        return True

    def _remove_abandoned(self) -> None:
        for partial in self.archives.glob("*.part"):
            with suppress(FileNotFoundError):
                if time.time() - partial.stat().st_mtime > ABANDONED_SECONDS:
                    partial.unlink()

    def record(self, instance: Instance) -> None:
        """Record the instance that rejoining nodes must activate before they receive traffic."""
        self.ready()
        replace_file(self.instances / f"{instance.name}.json", json.dumps(instance.to_dict()), PRIVATE)
        replace_file(
            self.directory / RECORD, json.dumps({"instance": instance.name, "release": instance.release}), PRIVATE
        )

    def recorded(self) -> Instance | None:
        """Return the environment's recorded instance, or None before the first deploy."""
        self._check_mounted()
        path = self.directory / RECORD
        if not path.exists():
            return None
        try:
            name = formats.SERVED_INSTANCE.checked(json.loads(path.read_text(encoding="utf-8")))["instance"]
            return read_description(self.instances / f"{name}.json")
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise AgentError(f"cannot read {path}: {error}") from error

    def load_instance(self, name: str) -> Instance:
        path = self.instances / f"{name}.json"
        if not INSTANCE_NAME.fullmatch(name) or not path.is_file():
            raise AgentError(f"the shared volume has no instance {name}")
        return read_description(path)

    def kept(self) -> list[Instance]:
        """Return the instances available for rollback, skipping unreadable ones."""
        instances = []
        for path in sorted(self.instances.glob("*.json")):
            with suppress(AgentError, OSError, ValueError):
                instances.append(self.load_instance(path.stem))
        return instances

    def prune(self) -> list[str]:
        """Remove the oldest archives and their instance descriptions. Return the names of the removed releases.

        Uses the volume's own list, because a node that was offline has fewer releases than the other nodes.
        """
        recorded = self.recorded()
        self._remove_abandoned()
        archives = sorted(self.archives.glob("*.tar.zst"), key=lambda path: path.stat().st_mtime)
        in_use = {app.release for app in recorded.together} if recorded else set()
        removed = expired_releases([release_of(path) for path in archives if release_of(path) not in in_use])
        for release in removed:
            for path in self.instances.glob(f"{release}-*.json"):
                path.unlink(missing_ok=True)
            self.archive(release).unlink(missing_ok=True)
        return removed


def expired_releases(inactive: Sequence[str]) -> list[str]:
    """Return the releases beyond each application's retention count. ``inactive`` must be ordered oldest first."""
    siblings = {
        name: [other for other in inactive if application_of(other) == application_of(name)] for name in inactive
    }
    return [name for name in inactive if siblings[name].index(name) < len(siblings[name]) - RETAINED_RELEASES]


def application_of(release: str) -> str:
    return release.rpartition("-")[0]


def release_of(archive: Path) -> str:
    return archive.name.removesuffix(".tar.zst")


def checksum(path: Path) -> str:
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def list_names() -> list[str]:
    """Return the names of the releases on this node, in the order they were unpacked."""
    paths = [path for path in RELEASES.default.glob("*") if NAME.fullmatch(path.name)]
    return [path.name for path in sorted(paths, key=lambda path: path.stat().st_mtime)]


def unpack(store: Store, release: str, sha256: str) -> bool:
    """Unpack a release on this node, or repair its permissions. Return whether anything changed."""
    directory = RELEASES.default / release
    archive = store.archive(release)
    RELEASES.default.mkdir(exist_ok=True)
    if not RELEASES.default.stat().st_mode & stat.S_IXOTH:
        RELEASES.default.chmod(WORLD_READABLE)
    if directory.is_dir():
        return _make_readable(directory)
    if not archive.is_file():
        raise AgentError(f"the shared volume has no archive of {release}")
    if checksum(archive) != sha256:
        raise AgentError(f"the archive of {release} on the shared volume does not match the build's checksum")
    with (RELEASES.default / LOCK).open("w") as lock:
        # An unpack started by a killed runner may still be running.
        fcntl.flock(lock, fcntl.LOCK_EX)
        return not directory.is_dir() and _extract(archive, release, directory)


def _make_readable(directory: Path) -> bool:
    """Make a release that was unpacked under a restrictive umask world-readable. Return whether it changed."""
    if directory.stat().st_mode & WORLD_READABLE == WORLD_READABLE:
        return False
    run_command(["chmod", "--recursive", "u=rwX,go=rX", *map(str, directory.iterdir())], extract.TIMEOUT_SECONDS)
    directory.chmod(WORLD_READABLE)
    return True


def _extract(archive: Path, release: str, directory: Path) -> bool:
    staged = RELEASES.default / f".{release}"
    shutil.rmtree(staged, ignore_errors=True)
    try:
        _extract_files(archive, staged, _spare_of(release))
        if not (staged / "app").is_dir():
            raise AgentError(f"the archive of {release} has no app directory")
        staged.chmod(WORLD_READABLE)
        # Without a sync, a power failure could leave a directory of empty files that counts as unpacked.
        run_command(["sync", "--file-system", str(staged)], extract.TIMEOUT_SECONDS)
        staged.rename(directory)
    except (AgentError, OSError) as error:
        space = available_space(RELEASES.default)
        if space["bytes"] and space["inodes"] != 0:
            raise
        raise AgentError(f"not enough space in {space['path']} for {release}: {error}") from error
    finally:
        shutil.rmtree(staged, ignore_errors=True)
    return True


def _extract_files(archive: Path, staged: Path, spare: Path) -> None:
    table = read_table(archive)
    base = extract.closest_release(table, (RELEASES.default / name for name in list_names()))
    if base and spare.is_dir():
        spare.rename(staged)
    staged.mkdir(exist_ok=True)
    if base:
        extract.extract_changes(archive, table, base, staged)
    else:
        extract.extract_all(archive, staged)
    extract.record_keys(table, staged)


def create_mount_points(instance: Instance) -> None:
    for mount in instance.mounts:
        (instance.code / Path(mount.target).relative_to(HOME)).mkdir(mode=0o755, parents=True, exist_ok=True)


def _spare_of(release: str) -> Path:
    """Return where an expired release waits to be updated into the next one, which saves creating every directory."""
    return RELEASES.default / f".spare.{application_of(release)}"


def prune(in_use: Collection[str]) -> list[str]:
    removed = expired_releases([name for name in list_names() if name not in in_use])
    for name in removed:
        if extract.recorded_keys(RELEASES.default / name):
            # Fails if there is a spare already.
            with suppress(OSError):
                (RELEASES.default / name).rename(_spare_of(name))
        shutil.rmtree(RELEASES.default / name, ignore_errors=True)
    _remove_partial_releases()
    return removed


def _remove_partial_releases() -> None:
    """Remove partial releases left by a killed agent, unless another unpack is running."""
    with suppress(FileNotFoundError, BlockingIOError), (RELEASES.default / LOCK).open("r+") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        for path in RELEASES.default.glob(".*"):
            if NAME.fullmatch(path.name.removeprefix(".")):
                shutil.rmtree(path, ignore_errors=True)


def store_facts(store: Store) -> dict[str, Any]:
    recorded = store.recorded()
    archives = sorted(release_of(path) for path in store.archives.glob("*.tar.zst"))
    return {
        "recorded": recorded.name if recorded else None,
        "archives": archives,
        "room": {"code": available_space(RELEASES.default), "volume": available_space(store.mount)},
    }


def available_space(directory: Path) -> dict[str, Any]:
    """Return the bytes and inodes that can be written under a directory before its disk counts as too full.

    ``inodes`` is None if the file system has no inode limit. The directory does not need to exist yet.
    """
    existing = next(path for path in (directory, *directory.parents) if path.exists())
    status = os.statvfs(existing)
    usable = status.f_blocks - status.f_bfree + status.f_bavail
    blocks = status.f_bavail - usable * LIMITS.disk_free_percent / 100
    inodes = status.f_favail - status.f_files * LIMITS.inodes_free_percent / 100
    return {
        "path": str(directory),
        "bytes": max(0, int(blocks * status.f_frsize)),
        "inodes": max(0, int(inodes)) if status.f_files else None,
    }
