# SPDX-License-Identifier: GPL-3.0-or-later
"""The releases of this node, and what the shared volume says."""

from __future__ import annotations

import json
from dataclasses import replace

from trivet.node.contracts.application import STORE, UNIT
from trivet.node.contracts.files import MOUNT
from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, run
from trivet.node.services.application import consumers
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.services.application.instance import current
from trivet.node.services.application.php import packages_in_use
from trivet.node.services.application.releases import RECORD


def collect(config: NodeConfig, deadline: Deadline) -> ApplicationFacts:
    """Gather the facts of the releases on this node."""
    running = tuple(
        sorted(
            unit.removeprefix(UNIT).removesuffix(".service")
            for unit, state in deadline.units().items()
            if unit.startswith(UNIT) and state == "active"
        )
    )
    found = ApplicationFacts(
        current=current(), running=running, consumers=len(consumers.running()), php_packages=packages_in_use()
    )
    # A program of its own: a volume that hangs must not hang the collector with it.
    path = config.terms[MOUNT] / STORE / RECORD
    try:
        read = run(["cat", str(path)], deadline)
        if read.code != 0 and "No such file" not in read.stderr:
            raise NoAnswer(read.complaint)
        recorded = json.loads(read.stdout)["instance"] if read.code == 0 else None
    except (NoAnswer, ValueError, KeyError) as problem:
        return replace(found, error=str(problem))
    return replace(found, recorded=recorded, asked=True)


COLLECT = Collect(facts=ApplicationFacts, full=collect)
