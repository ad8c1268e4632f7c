# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect backup facts from the state files on the shared volume and from this node's flag."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, run
from trivet.node.services.backup.database import FLAG, flags
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.settings import load
from trivet.node.services.backup.shared_state import FAILED, LAST, RUNNING, SHIPPED, VERIFICATION_FAILED, VERIFIED
from trivet.node.specs.application import STORE
from trivet.node.specs.backup import SHARED_STATE_DIRECTORY
from trivet.node.specs.files import MOUNT

STATE_FILES = (LAST, FAILED, VERIFIED, VERIFICATION_FAILED, SHIPPED, RUNNING)
READ_SCRIPT = f"""
test -d "$1" || mountpoint -q "$2" || exit
for name in {" ".join(STATE_FILES)}; do cat "$1/$name.json" 2>/dev/null || echo null; echo; done
"""
"""Fails if the volume is unavailable, because missing state files would then be misleading."""


def collect(config: NodeConfig, deadline: Deadline) -> BackupFacts:
    directory = config.terms[MOUNT] / STORE / SHARED_STATE_DIRECTORY
    # Read in a subprocess, so that a hung volume cannot block the collector.
    result = run(["sh", "-c", READ_SCRIPT, "sh", str(directory), str(config.terms[MOUNT])], deadline)
    if result.code != 0:
        raise NoAnswer(f"{config.terms[MOUNT]} is not mounted")
    lines = result.stdout.split("\n")
    flag = flags().get(FLAG)
    try:
        settings = load()
        records = [json.loads(line) or {} for line in lines if line.strip()]
    except (AgentError, ValueError) as error:
        raise NoAnswer(str(error)) from error
    return parse(settings.hours, settings.proof_hours, flag.owner if flag else "", *records)


def parse(hours: float, proof_hours: float, made_by: str, *notes: Mapping[str, Any]) -> BackupFacts:
    """Build the facts from the state files, given in the order of STATE_FILES. A missing file is an empty mapping."""
    last, failed, verified, failed_verification, shipped, running = notes
    return BackupFacts(
        hours=hours,
        proof_hours=proof_hours,
        last=last.get("id", ""),
        last_began=last.get("began") or None,
        unread=last.get("unread", 0),
        lacks=tuple(last.get("lacks", ())),
        unreplicated=tuple(last.get("unreplicated", ())),
        first_began=last.get("first"),
        proven=verified.get("id", ""),
        proven_began=verified.get("began"),
        proof_seconds=verified.get("seconds"),
        failed_at=failed.get("at"),
        failure=failed.get("reason", ""),
        unproven=failed_verification.get("id", ""),
        problems=tuple(failed_verification.get("problems", ())),
        log_at=shipped.get("at"),
        made_by=made_by,
        running_on=running.get("node", ""),
        running_since=running.get("began"),
        running_at=running.get("at"),
        running_step=running.get("step", ""),
    )


COLLECT = Collect(facts=BackupFacts, full=collect, members_only=True)
