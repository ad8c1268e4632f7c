# SPDX-License-Identifier: GPL-3.0-or-later
"""What the recorder has written down of its last round."""

from __future__ import annotations

import json
import time
from dataclasses import replace

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.specs.metrics import STATE_FILE

SILENT_SECONDS = 120


def last_round() -> MetricsFacts:
    """As it is written; with an error where nothing is."""
    try:
        facts: MetricsFacts = decode(MetricsFacts, json.loads(STATE_FILE.default.read_text(encoding="utf-8")))
    except (OSError, ValueError, TypeError):
        return MetricsFacts(error="the recorder has made no round yet")
    return facts


def collect(_config: NodeConfig, _deadline: Deadline) -> MetricsFacts:
    """Gather the facts."""
    facts = last_round()
    if facts.error is None and time.time() - facts.at > SILENT_SECONDS:
        return replace(facts, error=f"the recorder gave no answer in {SILENT_SECONDS} s")
    return facts


COLLECT = Collect(facts=MetricsFacts, full=collect)
