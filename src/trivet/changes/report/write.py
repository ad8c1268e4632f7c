# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the HTML and JSON files of a report."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from trivet.changes.report.change import Change, read_change
from trivet.changes.report.document import build_document
from trivet.changes.report.measured import measure
from trivet.changes.report.page import render
from trivet.changes.report.summary import summarize_change
from trivet.errors import TrivetError
from trivet.node.common.atomic import replace_file
from trivet.probe.report import ProbeReport
from trivet.results import ResultKind, save_results


@dataclass(frozen=True, slots=True)
class ReportFiles:
    """The paths of a change's report."""

    html: Path
    json: Path


def write_report(lines: Sequence[Mapping[str, Any]], folder: Path, *, probe: ProbeReport | None) -> ReportFiles:
    """Write the report of a change as HTML and JSON, named after its environment, start time and kind.

    A later report for the same journal, such as after a resume, replaces the earlier one. If a probe ran, the change's
    statistics are also stored as a result.

    Args:
        lines: The journal entries in order; may be incomplete.
        folder: Output directory; created if missing.
        probe: None if availability was not measured.

    Raises:
        TrivetError: The files cannot be written.
    """
    change = read_change(lines)
    measured = measure(probe, change.window) if probe else None
    name = _file_stem(change)
    files = ReportFiles(folder / f"{name}.html", folder / f"{name}.json")
    text = json.dumps(build_document(change, measured), indent=2, ensure_ascii=False, allow_nan=False)
    page = render(change, measured)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for path, content in ((files.json, text + "\n"), (files.html, page)):
            # Service and request output may contain surrogates, which UTF-8 cannot encode.
            replace_file(path, content.encode(errors="backslashreplace"))
        if probe:
            save_results(ResultKind.CHANGE, summarize_change(change, probe))
    except OSError as error:
        raise TrivetError(f"cannot write the change report: {error}", f"ls -ld {folder}") from error
    return files


def _file_stem(change: Change) -> str:
    started = datetime.fromtimestamp(change.began or 0.0, UTC)
    parts = (change.environment or "environment", f"{started:%Y%m%d-%H%M%S}", change.kind or "change")
    # The parts come from the journal, so strip anything that could escape the directory.
    return re.sub(r"[^A-Za-z0-9_-]+", "-", "-".join(parts)).strip("-")[:120]
