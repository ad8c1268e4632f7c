# SPDX-License-Identifier: GPL-3.0-or-later
"""The JSON form of the report.

Times are epoch seconds unless stated otherwise, and unknown values are null. The keys are:

- ``format``: 1. Incremented when a key is removed or changes its meaning, but not for new keys.
- ``trivet``: the Trivet version that wrote the report.
- ``answer``: the headline, as ``text`` and ``tone`` (good, warning or bad).
- ``ok``: true if the change finished, the environment is healthy afterwards, and the probe (if any) covered the whole
  change without failures.
- ``change``: ``environment``, ``kind``, ``size_before``, ``size_after``, ``summary``, ``owners``, ``nodes``, ``steps``,
  ``attempts`` (per node and step: ``began``, ``ended``, ``seconds``, ``ending`` done, failed or "cut off", ``error``),
  ``events``, ``before`` and ``after`` (health status and nodes), ``outcome`` (done, halted, stopped, aborted,
  "rolled back", unfinished), ``began``, ``ended``, ``seconds``, ``finished_nodes``, ``web_nodes_before`` and
  ``web_nodes_after`` (counts; null unless the change adds or removes web nodes).
- ``probe``: the input of ``trivet.probe.ProbeReport.from_json``; null without a probe.
- ``measured``: the probe's ``began`` and ``ended``, and the ``share`` of the change that it covered (0 to 1); null
  without a probe.
"""

from __future__ import annotations

from dataclasses import asdict
from typing import Any

from trivet.changes.report.change import Change, Outcome
from trivet.changes.report.formatting import headline
from trivet.changes.report.measured import Measurement
from trivet.version import trivet_version

FORMAT = 1


def build_document(change: Change, measured: Measurement | None) -> dict[str, Any]:
    return {
        "format": FORMAT,
        "trivet": trivet_version(),
        "answer": asdict(headline(change, measured)),
        "ok": _is_ok(change, measured),
        "change": {**asdict(change), "finished_nodes": list(change.finished_nodes)},
        "probe": measured.report.to_json() if measured else None,
        "measured": {"began": measured.began, "ended": measured.ended, "share": measured.share} if measured else None,
    }


def _is_ok(change: Change, measured: Measurement | None) -> bool:
    healthy = change.after is not None and change.after.healthy
    available = measured is None or (measured.report.ok and measured.whole)
    return change.outcome is Outcome.DONE and healthy and available
