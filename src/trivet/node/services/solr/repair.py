# SPDX-License-Identifier: GPL-3.0-or-later
"""A keeper of Solr that does not run. A server that ends or hangs is the keeper's own matter."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import Symptom, View, stopped
from trivet.node.specs.solr import ENABLED, UNIT


def symptoms(view: View) -> Iterator[Symptom]:
    """What is wrong with this node's Solr."""
    if view.config.terms[ENABLED]:
        yield from stopped(view, "solr", (UNIT,))


REPAIR = Repair(symptoms=symptoms)
