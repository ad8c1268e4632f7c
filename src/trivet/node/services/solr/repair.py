# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect a stopped Solr supervisor. The supervisor itself handles a server that exits or hangs."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import Symptom, View, stopped
from trivet.node.specs.solr import ENABLED, UNIT


def symptoms(view: View) -> Iterator[Symptom]:
    if view.config.terms[ENABLED]:
        yield from stopped(view, "solr", (UNIT,))


REPAIR = Repair(symptoms=symptoms)
