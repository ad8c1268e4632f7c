# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the Solr supervisor's state file, which systemd removes when the supervisor exits."""

from __future__ import annotations

import json

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline
from trivet.node.services.solr.facts import SolrFacts
from trivet.node.specs.solr import STATE_FILE


def collect(_config: NodeConfig, _deadline: Deadline) -> SolrFacts:
    try:
        facts: SolrFacts = decode(SolrFacts, json.loads(STATE_FILE.default.read_bytes()))
    except FileNotFoundError:
        return SolrFacts(error=f"{STATE_FILE.default} does not exist", down=True)
    return facts


COLLECT = Collect(facts=SolrFacts, full=collect, members_only=True, is_cheap=True)
