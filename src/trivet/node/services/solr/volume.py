# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr's folders on the shared volume, and the copy of its cores for a backup and from one."""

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
from trivet.node.health.config import NodeConfig
from trivet.node.services.solr import cores
from trivet.node.specs.files import MOUNT
from trivet.node.specs.solr import COPY, LIVE, LOCAL_PORT, UID, UNIT

URL = f"http://127.0.0.1:{LOCAL_PORT.default}"
COMMIT = "segments_"
TRIES = 100
RESTORE_SECONDS = 600.0

Result = TypeVar("Result")


class Volume:
    """The folders. Root owns them, and Solr's account what is in ``home`` and ``copy``."""

    def __init__(self, config: NodeConfig) -> None:
        self.mount = config.terms[MOUNT]
        self.live, self.copy = self.mount / LIVE, self.mount / COPY
        self.turns, self.home = self.live / "turns", self.live / "home"
        self.restored, self.before = self.live / "restored", self.live / "before"

    def ready(self) -> None:
        """Have them.

        Raises:
            OSError: the volume is not mounted, or does not answer.
        """
        if not is_mounted(self.mount):
            raise OSError(f"{self.mount} is not mounted")
        if not self.turns.is_dir():
            self.turns.mkdir(parents=True, exist_ok=True)

    def open_home(self) -> None:
        """Have the home of a server that is about to start: the restored one, where one waits."""
        if self.restored.exists():
            if self.home.exists():
                shutil.rmtree(self.before, ignore_errors=True)
                self.home.rename(self.before)
            self.restored.rename(self.home)
        _own_folder(self.home)


def _own_folder(path: Path) -> None:
    path.mkdir(mode=0o700, exist_ok=True)
    os.chown(path, UID, UID)


def as_solr(work: Callable[..., Result], *arguments: Any) -> Result:
    """Do something as Solr's account: root must not follow a link that the server has laid."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork"), initializer=_become_solr) as pool:
        return pool.submit(work, *arguments).result()


def _become_solr() -> None:
    os.setgroups([])
    os.setgid(UID)
    os.setuid(UID)


@contextlib.contextmanager
def copied(config: NodeConfig) -> Iterator[str]:
    """Have all cores at a commit of this moment in the folder of the copy; gives what went wrong, if anything did."""
    volume, problem = Volume(config), ""
    try:
        for name in cores.status(URL)[0]:
            cores.ask(URL, f"{name}/update", commit="true", openSearcher="false")
    except cores.SolrError as refused:
        problem = f"it has the last commit only: {refused}"
    try:
        shutil.rmtree(volume.copy, ignore_errors=True)
        _own_folder(volume.copy)
        as_solr(copy_cores, volume.home, volume.copy)
    except OSError as failed:
        problem = str(failed)
        shutil.rmtree(volume.copy, ignore_errors=True)
    try:
        yield problem
    finally:
        shutil.rmtree(volume.copy, ignore_errors=True)


def copy_cores(source: Path, target: Path) -> None:
    """Copy a home of Solr while it is written. An index takes no room: Lucene changes no file, so links do."""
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
    """Lucene removes the file of a commit before its segments: while that can be linked, they were all there."""
    linked: set[str] = set()
    for _ in range(TRIES):
        commits = [path.name for path in index.iterdir() if path.name.startswith(COMMIT)]
        # Listed again: the first list may have been begun before the commit's segments were written.
        for name in {path.name for path in index.iterdir() if path.name.startswith("_")} - linked:
            with contextlib.suppress(FileNotFoundError):
                os.link(index / name, target / name)
                linked.add(name)
        with contextlib.suppress(FileNotFoundError, ValueError):
            last = max(commits, key=lambda name: int(name.removeprefix(COMMIT), 36))
            os.link(index / last, target / last)
            return
    raise OSError(f"{index} had a new commit at each of {TRIES} tries")


def take_restored(config: NodeConfig) -> dict[str, str]:
    """Have Solr start anew with the copy that a restore has brought; where its cores of before are kept.

    Raises:
        AgentError: no node takes it.
    """
    volume = Volume(config)
    volume.ready()
    shutil.rmtree(volume.restored, ignore_errors=True)
    volume.copy.rename(volume.restored)
    end = time.monotonic() + RESTORE_SECONDS
    while volume.restored.exists():
        if time.monotonic() > end:
            raise AgentError(f"no Solr has taken {volume.restored} yet; the next one does: journalctl -u {UNIT}")
        time.sleep(1.0)
    # A start may take longer than one request is held.
    while not cores.has_started(URL, 0):
        if time.monotonic() > end:
            raise AgentError(f"the cores are restored, and Solr does not answer: journalctl -u {UNIT}")
        time.sleep(1.0)
    return {"kept": str(volume.before)}
