# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent files``: heal the shared volume."""

from __future__ import annotations

import argparse
import subprocess
import time
import xml.etree.ElementTree as ElementTree
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.specs.files import VOLUME

COMMAND_SECONDS = 60.0
HEAL_SECONDS = 600.0
POLL_SECONDS = 1.0


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "files", "manage the shared volume")
    heal = add_command(commands, "heal", run_heal, "start a heal and wait for it to finish")
    add_seconds(heal, "--timeout", default=HEAL_SECONDS)


def run_heal(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Start a heal without waiting for the periodic crawl (every 600 s), and wait for it to finish."""
    started = time.monotonic()
    volume = NodeConfig.from_mapping(config).terms[VOLUME]
    gluster("volume", "heal", volume)
    for _ in attempts(started + args.timeout - time.monotonic(), POLL_SECONDS):
        pending = pending_entries(gluster("volume", "heal", volume, "info", "--xml"))
        if pending == 0:
            return {"volume": volume, "pending": 0, "seconds": round(time.monotonic() - started, 3)}
    reason = "a brick is not responding" if pending is None else f"{pending} entries still need healing"
    raise AgentError(f"volume {volume}: {reason} after {args.timeout:.0f} s")


def pending_entries(output: str) -> int | None:
    """Count the entries that need healing on all bricks. Return None if a brick reports no count."""
    try:
        bricks = ElementTree.fromstring(output).findall("./healInfo/bricks/brick")
    except ElementTree.ParseError as error:
        raise AgentError(f"cannot parse gluster's output: {error}") from error
    counts = [brick.findtext("numberOfEntries", "") for brick in bricks]
    if not counts or not all(count.isdigit() for count in counts):
        return None
    return sum(map(int, counts))


def gluster(*words: str) -> str:
    """Run a gluster command. Raise AgentError if it fails or times out."""
    try:
        result = subprocess.run(
            ("gluster", "--mode=script", *words), capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise AgentError(f"gluster {' '.join(words)}: {error}") from error
    if result.returncode != 0:
        raise AgentError(f"gluster {' '.join(words)}: {(result.stderr or result.stdout).strip()}")
    return result.stdout
