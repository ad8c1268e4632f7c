# SPDX-License-Identifier: GPL-3.0-or-later
"""The releases of this node, and what the shared volume says."""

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
from trivet.node.health.flags import flag_of
from trivet.node.services.application import consumers
from trivet.node.services.application.cron.state import OPERATOR_PAUSE, PAUSED, STATUS
from trivet.node.services.application.facts import ApplicationFacts, CronStatus
from trivet.node.services.application.instance import current
from trivet.node.services.application.php import packages_in_use
from trivet.node.services.application.releases import RECORD
from trivet.node.specs.application import STORE, UNIT
from trivet.node.specs.files import MOUNT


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
    found = replace(found, recorded=recorded, asked=True)
    return _with_crons(found, path.parent, deadline) if recorded else found


def _with_crons(found: ApplicationFacts, store: Path, deadline: Deadline) -> ApplicationFacts:
    """They only produce notes, so a slow volume leaves them out."""
    status, pause = str(store / STATUS), str(store / PAUSED / OPERATOR_PAUSE)
    with contextlib.suppress(NoAnswer, ValueError, TypeError):
        lines = run(["grep", "--with-filename", "--no-messages", "", status, pause], deadline).stdout.splitlines()
        files = {name: json.loads(text) for name, _, text in (line.partition(":") for line in lines)}
        flag = flag_of(files.get(pause))
        return replace(
            found,
            crons=decode(CronStatus | None, files.get(status)),
            cron_pause=flag if flag.expires is not None and flag.expires > time.time() else None,
        )
    return found


COLLECT = Collect(facts=ApplicationFacts, full=collect)
