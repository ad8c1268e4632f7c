# SPDX-License-Identifier: GPL-3.0-or-later
"""The local release store: one directory per release, published atomically."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.containers.locks import lock_directory, locked
from trivet.errors import BuildError
from trivet.node.health import formats
from trivet.release.build.archive import sha256_of

FORMAT = formats.RELEASE.number
ARCHIVE, MANIFEST, SBOM, LOG = "archive.tar.zst", "release.json", "sbom.cdx.json", "build.log"
SUPERSEDED = "superseded"
ID_DIGITS = 12
"""Length of the hash in a release name."""
STAGED, FAILED, REPLACED, LOCK = ".building-", "failed", ".replaced-", ".lock"


class NewerReleaseError(BuildError):
    """The release was built by a newer Trivet version."""


@dataclass(frozen=True)
class Release:
    """A built application.

    Attributes:
        name: ``<application>-<id>``, where the id is a hash of all build inputs.
        tree: Git tree id of the source files.
        commit: The source commit; None if there is none or the build included uncommitted changes.
        directory: The release's directory in the store.
        manifest: Content of ``release.json``.
        archive: A zstd-compressed tar file with all members under ``app/``.
        sha256: Checksum of the archive.
        size_bytes: Size of the archive.
    """

    name: str
    application: str
    tree: str
    commit: str | None
    directory: Path
    manifest: Mapping[str, Any]
    archive: Path
    sha256: str
    size_bytes: int

    @property
    def log(self) -> Path:
        """Path of the build log."""
        return self.directory / LOG

    @property
    def parts(self) -> Path:
        """Path of the CycloneDX SBOM, which lists the release's packages and build tools."""
        return self.directory / SBOM


class Store:
    """The releases on this machine, one subdirectory each. ``directory`` is created on demand."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def list(self) -> tuple[Release, ...]:
        """Return all releases with a readable manifest, newest first. Archives are not verified."""
        releases = []
        for path in self.directory.glob(f"[!.]*/{MANIFEST}"):
            with suppress(BuildError):
                releases.append(self._read(path.parent.name))
        releases.sort(key=lambda release: (str(release.manifest.get("created", "")), release.name), reverse=True)
        return tuple(releases)

    def has(self, name: str) -> bool:
        """Return whether a release with this name exists."""
        return "/" not in name and (self.directory / name / MANIFEST).is_file()

    def newest(self, name: str) -> str:
        """Return the name of the latest rebuild of a release, or ``name`` if it was never rebuilt."""
        seen = {name}
        while (link := self.directory / name / SUPERSEDED).is_file():
            successor = link.read_text(encoding="utf-8").strip()
            if successor in seen or not self.has(successor):
                break
            name = successor
            seen.add(name)
        return name

    def name_for(self, name: str, sha256: str) -> str:
        """Return ``name``, or a derived name if a release with that name has a different archive.

        A rebuild needs a new name because nodes skip releases that they already have.
        """
        try:
            taken = self._read(name).sha256 != sha256
        except BuildError as error:
            taken = isinstance(error, NewerReleaseError)
        digest = hashlib.sha256(f"{name} {sha256}".encode()).hexdigest()
        return f"{name.rpartition('-')[0]}-{digest[:ID_DIGITS]}" if taken else name

    def supersede(self, name: str, by: str) -> None:
        """Record that release ``name`` was rebuilt as ``by``, for :meth:`newest`."""
        (self.directory / name / SUPERSEDED).write_text(f"{by}\n", encoding="utf-8")

    def get(self, name: str) -> Release:
        """Return a release after verifying the checksum of its archive.

        Raises:
            BuildError: The release does not exist or is damaged.
        """
        release = self._read(name)
        try:
            checksum = sha256_of(release.archive)
        except OSError as error:
            raise self._damaged(name, f"{ARCHIVE} cannot be read: {error.strerror}") from error
        if checksum != release.sha256:
            raise self._damaged(name, f"{ARCHIVE} has the checksum {checksum}, expected {release.sha256}")
        return release

    def php_of(self, name: str) -> str | None:
        """Return the PHP version in a release's manifest; None for other runtimes or an unreadable manifest."""
        try:
            runtime, _, version = str(self._read(name).manifest.get("runtime")).partition(":")
        except BuildError:
            return None
        return version if runtime == "php" else None

    def keep(self, most: int, in_use: Collection[str], seconds: float = 0.0) -> tuple[str, ...]:
        """Remove the oldest releases of each application and return their names.

        Args:
            most: Number of releases to retain per application.
            in_use: Names of releases that are never removed.
            seconds: Also retain releases built or deployed within this many seconds.
        """
        counts: Counter[str] = Counter()
        removed = []
        cutoff = time.time() - seconds
        for release in self.list():
            counts[release.application] += 1
            surplus = counts[release.application] > most and release.name not in in_use
            # A deploy writes the project files into the directory, which updates its mtime.
            if surplus and release.directory.stat().st_mtime <= cutoff:
                # Remove the manifest first, so that an interrupted removal does not leave a partial release.
                (release.directory / MANIFEST).unlink()
                shutil.rmtree(release.directory)
                removed.append(release.name)
        return tuple(removed)

    @contextmanager
    def staged(self, name: str) -> Iterator[Path]:
        """Yield a staging directory for a release, and remove it on exit unless it was published.

        Also removes directories left by killed builds. The caller must prevent concurrent builds of the same release.
        """
        folder = self.directory / f"{STAGED}{name}"
        with locked(self.directory / LOCK):
            self._remove_abandoned()
            folder.mkdir(parents=True)
            lock = lock_directory(folder)
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)
            os.close(lock)

    def _remove_abandoned(self) -> None:
        for folder in self.directory.glob(f"{STAGED}*"):
            with suppress(BlockingIOError):
                lock = lock_directory(folder)
                shutil.rmtree(folder)
                os.close(lock)

    def publish(self, folder: Path, name: str, manifest: Mapping[str, Any]) -> Release:
        """Turn a staging directory into a release, replacing any release with the same name."""
        with (folder / MANIFEST).open("w", encoding="utf-8") as stream:
            stream.write(json.dumps(manifest, indent=2) + "\n")
            stream.flush()
            os.fsync(stream.fileno())
        descriptor = os.open(folder / ARCHIVE, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
        final, replaced = self.directory / name, self.directory / f"{REPLACED}{name}"
        shutil.rmtree(replaced, ignore_errors=True)
        if final.exists():
            final.rename(replaced)
        folder.rename(final)
        shutil.rmtree(replaced, ignore_errors=True)
        return self._read(name)

    def adopt(self, folder: Path, name: str) -> Release:
        """Verify and publish a staged copy of another machine's release.

        Raises:
            BuildError: The copy is incomplete or damaged, and was not published.
        """
        return self.publish(folder, name, Store(folder.parent).get(folder.name).manifest)

    def keep_log(self, folder: Path, name: str) -> Path:
        """Save the log of a failed build, replacing an earlier one for that release name, and return its path."""
        log_path = self.directory / FAILED / f"{name}.log"
        log_path.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(folder / LOG, log_path)
        return log_path

    def _read(self, name: str) -> Release:
        folder = self.directory / name
        if not self.has(name):
            raise BuildError(f"release {name} not found in {self.directory}", "trivet release build DIR")
        try:
            manifest = json.loads((folder / MANIFEST).read_text(encoding="utf-8"))
            formats.RELEASE.checked(manifest)
            return Release(
                name=name,
                application=str(manifest["application"]),
                tree=str(manifest["tree"]),
                commit=manifest["commit"],
                directory=folder,
                manifest=manifest,
                archive=folder / ARCHIVE,
                sha256=str(manifest["archive"]["sha256"]),
                size_bytes=int(manifest["archive"]["bytes"]),
            )
        except formats.LaterFormat as error:
            raise NewerReleaseError(f"cannot read release {name} in {self.directory}: {error}") from error
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise self._damaged(name, f"{MANIFEST} cannot be read: {error}") from error

    def _damaged(self, name: str, reason: str) -> BuildError:
        return BuildError(
            f"release {name} in {self.directory} is damaged: {reason}", "trivet release build DIR --rebuild"
        )
