# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the shared files into the store, and the archives of the application's releases with them."""

from __future__ import annotations

import contextlib
import hashlib
import json
import random
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.cron.state import CLAIMS, DONE, HOLDER, LOCK, PAUSED
from trivet.node.services.backup.catalogue import Files
from trivet.node.services.backup.restic_errors import Unread
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.store import Store
from trivet.node.services.solr.volume import copied
from trivet.node.specs import solr
from trivet.node.specs.application import STORE
from trivet.node.specs.backup import FOLDER
from trivet.node.specs.files import MOUNT

PASSING = (FOLDER, CLAIMS, DONE, HOLDER, LOCK, PAUSED, "*/*.part")
"""What the nodes tell one another on the volume: it says nothing later."""
SAMPLE = 40
"""Files whose checksums are noted: restic checks what it reads by its own, this checks restic."""
SAMPLE_BYTES = 64 * 2**20
"""A file is left out when it is larger."""
FILES_SECONDS = 6 * 3600.0
CLOCKS_SECONDS = 60.0
"""How far the clocks of the nodes may be apart, by which files are dated."""


def copy_files(
    config: NodeConfig, settings: Settings, store: Store, tags: Mapping[str, str]
) -> tuple[Files, tuple[Unread, ...]]:
    """Take the shared files into the store.

    Returns:
        what was taken, and files that could not be read.

    Raises:
        AgentError: the volume is not mounted, or the store did not take them.
    """
    root = config.terms[MOUNT]
    if not is_mounted(root):
        raise AgentError(f"{root} is not mounted")
    left_out = [*(str(root / STORE / name) for name in PASSING), str(root / solr.LIVE), *settings.excluded]
    words = [word for pattern in left_out for word in ("--exclude", pattern)]
    began = time.time()
    # The same file has another inode and change time on each node.
    options = ["--ignore-ctime", "--ignore-inode", *words]
    with copied(config) if config.terms[solr.ENABLED] else contextlib.nullcontext("") as problem:
        saved = store.take([*options, str(root)], tags, FILES_SECONDS, partly=True)
    files = Files(
        snapshot=saved.snapshot,
        number=saved.files,
        bytes=saved.bytes,
        added=saved.added,
        root=str(root),
        sample=dict(_sample(store, saved.snapshot, began - CLOCKS_SECONDS)),
    )
    return files, (*saved.unread, *([Unread(str(root / solr.COPY), problem)] if problem else []))


def _sample(store: Store, snapshot: str, moment: float) -> Iterator[tuple[str, str]]:
    """Checksums of some files that nobody has written since a moment before they were taken."""
    # The name of a file may have what Python takes for the end of a line, and JSON does not.
    listed = map(json.loads, filter(None, store.run(["ls", "--json", snapshot]).split("\n")))
    taken = [item for item in listed if item.get("type") == "file" and 0 < item.get("size", 0) <= SAMPLE_BYTES]
    for item in random.sample(taken, min(SAMPLE, len(taken))):
        path = Path(item["path"])
        # Removed or written meanwhile.
        with contextlib.suppress(OSError):
            digest = checksum(path)
            if path.stat().st_mtime < moment:
                yield item["path"], digest


def checksum(path: Path) -> str:
    """SHA-256 of a file."""
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()
