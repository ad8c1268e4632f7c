# SPDX-License-Identifier: GPL-3.0-or-later
"""Back up the shared files, including the application's release archives."""

from __future__ import annotations

import contextlib
import json
import random
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.cron.state import CLAIMS, DONE, HOLDER, LOCK, PAUSED
from trivet.node.services.application.releases import checksum
from trivet.node.services.backup.catalogue import Files
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.restic_errors import UnreadableFile
from trivet.node.services.backup.settings import Settings
from trivet.node.services.solr.volume import snapshot_cores
from trivet.node.specs import solr
from trivet.node.specs.application import STORE
from trivet.node.specs.backup import SHARED_STATE_DIRECTORY
from trivet.node.specs.files import MOUNT

TRANSIENT_FILES = (SHARED_STATE_DIRECTORY, CLAIMS, DONE, HOLDER, LOCK, PAUSED, "*/*.part")
"""Short-lived coordination files, which are not backed up."""
SAMPLE_SIZE = 40
"""Number of files whose checksums are recorded, as a check that is independent of restic's own."""
SAMPLE_BYTES = 64 * 2**20
"""Larger files are not sampled."""
FILES_SECONDS = 6 * 3600.0
CLOCK_SKEW_SECONDS = 60.0
"""Tolerated clock skew between the nodes, which set file times."""


def copy_files(
    config: NodeConfig, settings: Settings, repository: Repository, tags: Mapping[str, str]
) -> tuple[Files, tuple[UnreadableFile, ...]]:
    """Back up the shared files. Return the result and the files that could not be read."""
    root = config.terms[MOUNT]
    if not is_mounted(root):
        raise AgentError(f"{root} is not mounted")
    excluded = [*(str(root / STORE / name) for name in TRANSIENT_FILES), str(root / solr.LIVE), *settings.excluded]
    exclude_options = [word for pattern in excluded for word in ("--exclude", pattern)]
    started = time.time()
    # The same file has a different inode and ctime on each node.
    options = ["--ignore-ctime", "--ignore-inode", *exclude_options]
    with snapshot_cores(config) if config.terms[solr.ENABLED] else contextlib.nullcontext("") as solr_error:
        saved = repository.upload([*options, str(root)], tags, FILES_SECONDS, allow_unreadable=True)
    files = Files(
        snapshot=saved.snapshot,
        number=saved.files,
        bytes=saved.bytes,
        added=saved.added,
        root=str(root),
        sample=dict(_sample(repository, saved.snapshot, started - CLOCK_SKEW_SECONDS)),
    )
    return files, (*saved.unread, *([UnreadableFile(str(root / solr.COPY), solr_error)] if solr_error else []))


def _sample(repository: Repository, snapshot: str, cutoff: float) -> Iterator[tuple[str, str]]:
    """Yield the checksums of a random sample of the snapshot's files that have not changed since ``cutoff``."""
    # Not splitlines(): a file name may contain line separators that JSON does not escape.
    listed = map(json.loads, filter(None, repository.run(["ls", "--json", snapshot]).split("\n")))
    candidates = [item for item in listed if item.get("type") == "file" and 0 < item.get("size", 0) <= SAMPLE_BYTES]
    for item in random.sample(candidates, min(SAMPLE_SIZE, len(candidates))):
        path = Path(item["path"])
        # The file may have been removed or changed since the backup.
        with contextlib.suppress(OSError):
            digest = checksum(path)
            if path.stat().st_mtime < cutoff:
                yield item["path"], digest
