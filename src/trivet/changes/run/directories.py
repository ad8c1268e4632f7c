# SPDX-License-Identifier: GPL-3.0-or-later
"""Paths of an environment's journals, reports and probe events on the controller."""

from __future__ import annotations

from pathlib import Path

from trivet.paths import state_directory


def environment_directory(label: str) -> Path:
    """Return the local state directory of the environment that the command line calls ``label``."""
    return state_directory() / label.replace("/", "-")


def journals_directory(label: str) -> Path:
    return environment_directory(label) / "journals"


def journal_file(label: str, id: str) -> Path:
    """Return the path of a journal's local copy, or the path at which to create it."""
    candidates = [directory / f"{id}.jsonl" for directory in _journal_directories(label)]
    return next((path for path in candidates if path.exists()), candidates[0])


def journal_ids(label: str) -> set[str]:
    return {path.stem for directory in _journal_directories(label) for path in directory.glob("*.jsonl")}


def _journal_directories(label: str) -> tuple[Path, Path]:
    """Return the current journal directory and the one that earlier versions used."""
    return journals_directory(label), environment_directory(label) / "rotations"


def reports_directory(label: str) -> Path:
    return environment_directory(label) / "reports"


def probes_directory(label: str) -> Path:
    """Return the directory for the events of probes that ran during changes."""
    return environment_directory(label) / "probes"
