# SPDX-License-Identifier: GPL-3.0-or-later
"""Save the measurements of a run as JSON, with the time, commit and machine.

Every benchmark calls :func:`save_results`, which writes a file only if ``$TRIVET_RESULTS`` names a directory.
``bin/docs --take`` imports such files into ``docs/figures.json``.

Keys: ``format`` (1); ``kind`` (a :class:`ResultKind`); ``at`` (UTC, ISO 8601); ``commit`` (null outside a checkout,
with ``-dirty`` if files were modified); ``machine`` (the controller, which also hosts a lab's nodes); ``note`` (the
conditions of the run); ``figures`` (keys depend on the kind, and end in their unit).
"""

from __future__ import annotations

import json
import os
import platform
import subprocess
from collections.abc import Mapping
from datetime import UTC, datetime
from enum import StrEnum
from pathlib import Path
from typing import Any

from trivet.paths import collection_root

FORMAT = 1
DIRECTORY_VARIABLE = "TRIVET_RESULTS"
NOTE_VARIABLE = "TRIVET_RESULTS_NOTE"
"""Supplies ``note``: for example, other load on the machine, or the lab's recent history."""


class ResultKind(StrEnum):
    """What was run."""

    PROBE = "probe"
    CHANGE = "change"
    """A change of nodes, measured by the probe."""
    BROKEN_CHANGE = "broken-change"
    """A change that was interrupted and resumed: bin/test failures."""
    CHAOS = "chaos"
    """The chaos tests: one :class:`trivet.chaos.result.ScenarioResult` per row."""
    NODE_LOSS = "node-loss"
    CONVERGE = "converge"
    """benchmarks/converge.py."""
    SPEED = "speed"
    """benchmarks/run: the speed goals, one row each."""
    OVERHEAD = "overhead"
    """benchmarks/rotation.py: the time per node, relative to a plain restart of its services and machine."""
    PUSH = "push"
    """benchmarks/push.py: seconds from `git push` until all nodes serve the release."""
    BRANCH = "branch"
    """benchmarks/branch.py: a branch environment with its parent's data."""
    BACKUP = "backup"
    """benchmarks/backup.py: backups of a large shop under load, compared with running the backup tools directly."""
    MESH = "mesh"
    """bin/test mesh: the same load with and without encryption between the nodes."""
    BALANCER = "balancer"
    """bin/test balancer: a rollout and a dead node behind a load balancer."""
    AGENT = "agent"
    """The resource usage of idle agents."""
    DEMO = "demo"
    """bin/demo as a whole."""


def save_results(kind: ResultKind, measurements: Mapping[str, Any]) -> Path | None:
    """Write a run's measurements to ``$TRIVET_RESULTS`` and return the file. Return None if it is not set."""
    directory = os.environ.get(DIRECTORY_VARIABLE)
    if not directory:
        return None
    now = datetime.now(UTC)
    document = {
        "format": FORMAT,
        "kind": kind.value,
        "at": now.isoformat(timespec="seconds"),
        "commit": _commit(),
        "machine": machine_info(),
        "note": os.environ.get(NOTE_VARIABLE, ""),
        "figures": measurements,
    }
    path = Path(directory) / f"{now:%Y-%m-%d-%H%M%S}-{kind.value}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(document, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    return path


def machine_info() -> dict[str, Any]:
    return {
        "cores": os.cpu_count(),
        "memory_mib": os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") // 2**20,
        "kernel": platform.release(),
        "release": _os_release(),
    }


def _os_release() -> str | None:
    try:
        os_release = platform.freedesktop_os_release()
    except OSError:
        return None
    return f"{os_release['NAME'].removesuffix(' GNU/Linux')} {os_release.get('VERSION_ID', '')}".strip()


def _commit() -> str | None:
    """Return the commit of this checkout, or None for an installed package."""
    command = ["git", "-C", str(collection_root()), "describe", "--always", "--dirty", "--abbrev=9", "--exclude=*"]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip() or None
    except (OSError, subprocess.CalledProcessError):
        return None
