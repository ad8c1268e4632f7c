# SPDX-License-Identifier: GPL-3.0-or-later
"""What this node's watcher knows, and whether its gdnsd answers."""

from __future__ import annotations

from dataclasses import replace

from trivet.node.common.errors import AgentError
from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning
from trivet.node.health.facts import ServiceFacts
from trivet.node.services.dns.facts import DnsFacts
from trivet.node.services.dns.settings import Settings
from trivet.node.services.dns.wire import ask_server, ask_watcher
from trivet.node.specs.dns import GDNSD


def collect(config: NodeConfig, deadline: Deadline) -> DnsFacts:
    """Gather the facts of the names on this node."""
    try:
        settings = Settings.load()
    except AgentError as problem:
        return DnsFacts(error=str(problem), down=True)
    server = ServiceFacts()
    try:
        if settings.publisher == GDNSD:
            ask_server(config.address, settings.zone, deadline)
    except NoAnswer as problem:
        server = ServiceFacts(error=str(problem), down=isinstance(problem, NotRunning))
    try:
        return replace(ask_watcher(config.address, settings.secret, deadline), server=server)
    except NoAnswer as problem:
        return DnsFacts(error=str(problem), down=isinstance(problem, NotRunning), server=server)


COLLECT = Collect(facts=DnsFacts, full=collect, members_only=True)
