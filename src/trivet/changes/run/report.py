# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the report of a change once, however the change ends."""

from __future__ import annotations

from types import TracebackType

from trivet.changes.report import ReportFiles, write_report
from trivet.changes.run.directories import journal_file, reports_directory
from trivet.changes.run.events import Event, Listener, Noted, Reported, RunStarted
from trivet.errors import TrivetError
from trivet.node.agent.journal import parse
from trivet.probe.report import ProbeReport


def write_journal_report(label: str, journal: str, probe: ProbeReport | None = None) -> ReportFiles:
    """Write or overwrite a change's report from the local copy of its journal, and from its probe, if any."""
    path = journal_file(label, journal)
    return write_report(
        parse(path.read_text(encoding="utf-8", errors="replace")), reports_directory(label), probe=probe
    )


class ReportWriter:
    """Listener and context manager that forwards a change's events and writes its report on exit.

    No report is written if the change was refused before its journal was created, or if the process is killed.
    """

    def __init__(self, label: str, listener: Listener) -> None:
        self.figures: ProbeReport | None = None
        """The probe's results. Set this before the context exits."""
        self._label = label
        self._listener = listener
        self._journal: str | None = None

    def __call__(self, event: Event) -> None:
        if isinstance(event, RunStarted):
            if self._journal not in (None, event.journal):
                # A second change under the same probe: the probe's results go into the last report only.
                self._write(None)
            self._journal = event.journal
        self._listener(event)

    def __enter__(self) -> ReportWriter:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if error is None or isinstance(error, Exception | KeyboardInterrupt):
            self._write(self.figures)

    def _write(self, probe_report: ProbeReport | None) -> None:
        """Write the report. A failure is only a notice, so that it cannot mask the change's own result or error."""
        if self._journal is None:
            return
        try:
            files = write_journal_report(self._label, self._journal, probe_report)
        except (TrivetError, OSError) as problem:
            self._listener(Noted(f"could not write the report: {problem}"))
        else:
            self._listener(Reported(str(files.html), str(files.json)))
