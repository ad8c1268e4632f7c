# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the result of the last ``acme renew`` on this node."""

from __future__ import annotations

import json

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline
from trivet.node.health.formats import ACME_STATE
from trivet.node.services.acme.facts import AcmeFacts
from trivet.node.specs.acme import SETTINGS_FILE, STATE_FILE


def collect(_config: NodeConfig, _deadline: Deadline) -> AcmeFacts:
    """Read the state file. Before the first run, use the time of the converge as the last check."""
    if not STATE_FILE.default.exists():
        return AcmeFacts(looked=SETTINGS_FILE.default.stat().st_mtime if SETTINGS_FILE.default.exists() else None)
    facts: AcmeFacts = decode(AcmeFacts, ACME_STATE.checked(json.loads(STATE_FILE.default.read_text(encoding="utf-8"))))
    return facts


COLLECT = Collect(facts=AcmeFacts, full=collect, members_only=True, is_cheap=True)
