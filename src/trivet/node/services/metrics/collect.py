# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the state that the recorder wrote after its last round."""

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

STALE_SECONDS = 120


def last_round() -> MetricsFacts:
    try:
        facts: MetricsFacts = decode(MetricsFacts, json.loads(STATE_FILE.default.read_text(encoding="utf-8")))
    except (OSError, ValueError, TypeError):
        return MetricsFacts(error="the recorder has not completed a round yet")
    return facts


def collect(_config: NodeConfig, _deadline: Deadline) -> MetricsFacts:
    facts = last_round()
    if facts.error is None and time.time() - facts.at > STALE_SECONDS:
        # The repair loop recognizes a hang by the words "no answer in".
        return replace(facts, error=f"the recorder gave no answer in {STALE_SECONDS} s")
    return facts


COLLECT = Collect(facts=MetricsFacts, full=collect, is_cheap=True)
