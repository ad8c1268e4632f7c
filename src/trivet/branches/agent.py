# SPDX-License-Identifier: GPL-3.0-or-later
"""Updates the agent in a branch's application container, which no converge reaches."""

from __future__ import annotations

import base64
from collections.abc import Callable
from pathlib import Path

import trivet
from trivet.branches.containers import APPLICATION, Containers
from trivet.changes.rollout.agents import READ, own_starter
from trivet.node.agent import archive
from trivet.node.specs.host import AGENT_ARCHIVE, AGENT_PROGRAM
from trivet.paths import collection_root

INSTALL = """
base64 --decode >"$1.new"
chmod --reference="$1" "$1.new"
python3 -I -S "$1.new" compile
sync --file-system "$1.new"
mv "$1.new" "$1"
systemctl try-restart --no-block trivet-cron.service
"""
INSTALL_WRAPPER = 'cat >"$1.new"; chmod --reference="$1" "$1.new"; mv "$1.new" "$1"'


def update_agent(containers: Containers, say: Callable[[str], None]) -> None:
    """Replace an agent that came with an earlier Trivet, a snapshot or a parent.

    Raises:
        GridError: the container does not take it.
    """
    if containers.ask(APPLICATION, ["python3", "-I", "-S", "-c", READ]).strip() == own_starter():
        return
    say("  updating the agent")
    # First: the archive's version decides whether this runs again.
    wrapper = (collection_root() / "roles" / "agent" / "templates" / "trivet-agent.j2").read_text(encoding="utf-8")
    containers.ask(APPLICATION, ["sh", "-ec", INSTALL_WRAPPER, "sh", str(AGENT_PROGRAM.default)], stdin=wrapper)
    packed = base64.b64encode(archive.build(Path(trivet.__file__).parent)).decode()
    containers.ask(APPLICATION, ["sh", "-ec", INSTALL, "sh", str(AGENT_ARCHIVE.default)], stdin=packed)
