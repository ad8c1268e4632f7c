# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that Varnish responds, and collect its relay's state."""

from __future__ import annotations

import json
from dataclasses import replace

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, http_get
from trivet.node.health.facts import ServiceFacts
from trivet.node.services.cache.facts import CacheFacts
from trivet.node.specs.cache import CHECK_PAGE, PORT, RELAY_PORT


def collect(config: NodeConfig, deadline: Deadline) -> CacheFacts:
    facts: CacheFacts
    try:
        facts = decode(CacheFacts, json.loads(http_get(config.address, RELAY_PORT.default, "/", deadline).body))
        facts = replace(facts, edges_away=tuple(name for name in config.edges if name not in facts.edges))
    except NoAnswer as error:
        facts = CacheFacts(relay=ServiceFacts(error=str(error), down=isinstance(error, NotRunning)))
    try:
        http_get(config.address, PORT.default, f"/{CHECK_PAGE.default}", deadline)
    except NoAnswer as error:
        return replace(facts, error=str(error), down=isinstance(error, NotRunning))
    return facts


COLLECT = Collect(facts=CacheFacts, full=collect, members_only=True, is_cheap=True)
