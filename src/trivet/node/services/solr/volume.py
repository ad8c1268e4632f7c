# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr's directories on the shared volume, and the backup and restore of its cores."""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import shutil
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.common.wait import wait_until
from trivet.node.health.config import NodeConfig
from trivet.node.services.solr import cores
from trivet.node.specs.files import MOUNT
from trivet.node.specs.solr import COPY, LIVE, LOCAL_PORT, UID, UNIT

URL = f"http://127.0.0.1:{LOCAL_PORT.default}"
COMMIT = "segments_"
MAX_ATTEMPTS = 100
RESTORE_SECONDS = 600.0

Result = TypeVar("Result")


class Volume:
    """Solr's directories. Root owns them, and the Solr user owns the contents of ``home`` and ``copy``."""

    def __init__(self, config: NodeConfig) -> None:
        self.mount = config.terms[MOUNT]
        self.live, self.copy = self.mount / LIVE, self.mount / COPY
        self.locks, self.home = self.live / "turns", self.live / "home"
        self.restored, self.before = self.live / "restored", self.live / "before"

    def prepare(self) -> None:
        """Create the lock directory. Raise OSError if the volume is not mounted or not responding."""
        if not is_mounted(self.mount):
            raise OSError(f"{self.mount} is not mounted")
        if not self.locks.is_dir():
            self.locks.mkdir(parents=True, exist_ok=True)

    def prepare_home(self) -> None:
        if self.restored.exists():
            if self.home.exists():
                shutil.rmtree(self.before, ignore_errors=True)
                self.home.rename(self.before)
            self.restored.rename(self.home)
        _create_solr_directory(self.home)


def _create_solr_directory(path: Path) -> None:
    path.mkdir(mode=0o700, exist_ok=True)
    os.chown(path, UID, UID)


def as_solr(function: Callable[..., Result], *arguments: Any) -> Result:
    """Call a function as the Solr user, so that root never follows a symlink that the server created."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork"), initializer=_become_solr) as pool:
        return pool.submit(function, *arguments).result()


def _become_solr() -> None:
    os.setgroups([])
    os.setgid(UID)
    os.setuid(UID)


@contextlib.contextmanager
def snapshot_cores(config: NodeConfig) -> Iterator[str]:
    """Commit all cores and snapshot them into the ``copy`` directory. Yield an error message, empty on success."""
    volume, problem = Volume(config), ""
    try:
        for name in cores.status(URL)[0]:
            cores.request(URL, f"{name}/update", commit="true", openSearcher="false")
    except cores.SolrError as error:
        problem = f"commit failed, so the copy has only the previous commit: {error}"
    try:
        shutil.rmtree(volume.copy, ignore_errors=True)
        _create_solr_directory(volume.copy)
        as_solr(copy_cores, volume.home, volume.copy)
    except OSError as error:
        problem = str(error)
        shutil.rmtree(volume.copy, ignore_errors=True)
    try:
        yield problem
    finally:
        shutil.rmtree(volume.copy, ignore_errors=True)


def copy_cores(source: Path, target: Path) -> None:
    """Copy a live Solr home. Lucene never modifies a file, so indexes are hard-linked and use no extra space."""
    target.mkdir(exist_ok=True)
    names = [path.name for path in source.iterdir()]
    if any(name.startswith(COMMIT) for name in names):
        _link_commit(source, target)
        return
    for name in names:
        if not (source / name).is_dir():
            shutil.copy2(source / name, target / name)
        elif name != "tlog":
            copy_cores(source / name, target / name)


def _link_commit(index: Path, target: Path) -> None:
    """Link the segments, then the commit file. Lucene deletes a commit before its segments, so none can be missing."""
    linked: set[str] = set()
    for _ in range(MAX_ATTEMPTS):
        commits = [path.name for path in index.iterdir() if path.name.startswith(COMMIT)]
        # List again: the first listing may have started before the commit's segments were written.
        for name in {path.name for path in index.iterdir() if path.name.startswith("_")} - linked:
            with contextlib.suppress(FileNotFoundError):
                os.link(index / name, target / name)
                linked.add(name)
        with contextlib.suppress(FileNotFoundError, ValueError):
            last = max(commits, key=lambda name: int(name.removeprefix(COMMIT), 36))
            os.link(index / last, target / last)
            return
    raise OSError(f"cannot copy {index}: a new commit interrupted each of {MAX_ATTEMPTS} attempts")


def activate_restored_cores(config: NodeConfig) -> dict[str, str]:
    """Restart Solr with the restored cores, and return where the previous cores are kept.

    Raises:
        AgentError: no node loads them in time.
    """
    volume = Volume(config)
    volume.prepare()
    shutil.rmtree(volume.restored, ignore_errors=True)
    volume.copy.rename(volume.restored)
    deadline = time.monotonic() + RESTORE_SECONDS
    if not wait_until(lambda: not volume.restored.exists(), RESTORE_SECONDS, 1.0):
        raise AgentError(
            f"no node has loaded {volume.restored} yet; the next Solr start will; see journalctl -u {UNIT}"
        )
    # Startup can take longer than HAProxy holds one request.
    if not wait_until(lambda: cores.has_started(URL, 0), deadline - time.monotonic(), 1.0):
        raise AgentError(f"the cores are restored, but Solr is not responding; see journalctl -u {UNIT}")
    return {"kept": str(volume.before)}
