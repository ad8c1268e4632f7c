# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the local watcher's report, and check that gdnsd responds."""

from __future__ import annotations

from dataclasses import replace

from trivet.node.common.errors import AgentError
from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning
from trivet.node.health.facts import ServiceFacts
from trivet.node.services.dns.facts import DnsFacts
from trivet.node.services.dns.settings import Settings
from trivet.node.services.dns.wire import query_name_server, query_watcher
from trivet.node.specs.dns import GDNSD


def collect(config: NodeConfig, deadline: Deadline) -> DnsFacts:
    try:
        settings = Settings.load()
    except AgentError as error:
        return DnsFacts(error=str(error), down=True)
    server = ServiceFacts()
    try:
        if settings.publisher == GDNSD:
            query_name_server(config.address, settings.zone, deadline)
    except NoAnswer as error:
        server = ServiceFacts(error=str(error), down=isinstance(error, NotRunning))
    try:
        return replace(query_watcher(config.address, settings.secret, deadline), server=server)
    except NoAnswer as error:
        return DnsFacts(error=str(error), down=isinstance(error, NotRunning), server=server)


COLLECT = Collect(facts=DnsFacts, full=collect, members_only=True, is_cheap=True)
