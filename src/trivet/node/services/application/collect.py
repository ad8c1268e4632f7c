# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect facts about this node's instances and the instance recorded on the shared volume."""

from __future__ import annotations

import contextlib
import json
import time
from dataclasses import replace
from pathlib import Path

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline, NoAnswer, run
from trivet.node.health.flags import parse_flag
from trivet.node.services.application import consumers
from trivet.node.services.application.cron.state import OPERATOR_PAUSE, PAUSED, STATUS
from trivet.node.services.application.facts import ApplicationFacts, CronStatus
from trivet.node.services.application.instance import current
from trivet.node.services.application.php import packages_in_use
from trivet.node.services.application.releases import RECORD
from trivet.node.specs.application import STORE, UNIT
from trivet.node.specs.files import MOUNT


def collect(config: NodeConfig, deadline: Deadline) -> ApplicationFacts:
    running = tuple(
        sorted(
            unit.removeprefix(UNIT).removesuffix(".service")
            for unit, state in deadline.units().items()
            if unit.startswith(UNIT) and state == "active"
        )
    )
    facts = ApplicationFacts(
        current=current(), running=running, consumers=len(consumers.running_pids()), php_packages=packages_in_use()
    )
    # Read in a subprocess, so that a hung volume cannot block the collector.
    path = config.terms[MOUNT] / STORE / RECORD
    try:
        result = run(["cat", str(path)], deadline)
        if result.code != 0 and "No such file" not in result.stderr:
            raise NoAnswer(result.complaint)
        recorded = json.loads(result.stdout)["instance"] if result.code == 0 else None
    except (NoAnswer, ValueError, KeyError) as error:
        return replace(facts, error=str(error))
    facts = replace(facts, recorded=recorded, asked=True)
    return _with_crons(facts, path.parent, deadline) if recorded else facts


def _with_crons(facts: ApplicationFacts, store: Path, deadline: Deadline) -> ApplicationFacts:
    """Add the cron status. It is only informational, so it is omitted if the volume is slow."""
    status, pause = str(store / STATUS), str(store / PAUSED / OPERATOR_PAUSE)
    with contextlib.suppress(NoAnswer, ValueError, TypeError):
        lines = run(["grep", "--with-filename", "--no-messages", "", status, pause], deadline).stdout.splitlines()
        files = {name: json.loads(text) for name, _, text in (line.partition(":") for line in lines)}
        flag = parse_flag(files.get(pause))
        return replace(
            facts,
            crons=decode(CronStatus | None, files.get(status)),
            cron_pause=flag if flag.expires is not None and flag.expires > time.time() else None,
        )
    return facts


COLLECT = Collect(facts=ApplicationFacts, full=collect, is_cheap=True)
