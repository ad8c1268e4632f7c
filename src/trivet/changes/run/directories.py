# SPDX-License-Identifier: GPL-3.0-or-later
"""Where this machine keeps what the runs of an environment left: copies of journals, reports, events of probes."""

from __future__ import annotations

from pathlib import Path

from trivet.paths import state_directory


def environment_directory(label: str) -> Path:
    """What this machine keeps of an environment.

    Args:
        label: what an operator types for it.
    """
    return state_directory() / label.replace("/", "-")


def journals_directory(label: str) -> Path:
    """The journals of an environment on this machine."""
    return environment_directory(label) / "journals"


def journal_file(label: str, id: str) -> Path:
    """This machine's copy of a journal: where it is, else where it is to be."""
    places = [folder / f"{id}.jsonl" for folder in _journal_folders(label)]
    return next((path for path in places if path.exists()), places[0])


def journal_ids(label: str) -> set[str]:
    """The journals that this machine has a copy of."""
    return {path.stem for folder in _journal_folders(label) for path in folder.glob("*.jsonl")}


def _journal_folders(label: str) -> tuple[Path, Path]:
    """That of today, and that of an earlier Trivet."""
    return journals_directory(label), environment_directory(label) / "rotations"


def reports_directory(label: str) -> Path:
    """The reports of an environment's changes on this machine."""
    return environment_directory(label) / "reports"


def probes_directory(label: str) -> Path:
    """The events of the probes that ran beside an environment's changes."""
    return environment_directory(label) / "probes"
