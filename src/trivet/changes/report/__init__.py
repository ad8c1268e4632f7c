# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the report of a change as a self-contained HTML page and as JSON."""

from __future__ import annotations

from trivet.changes.report.write import ReportFiles, write_report

__all__ = ["ReportFiles", "write_report"]
