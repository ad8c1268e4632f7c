# SPDX-License-Identifier: GPL-3.0-or-later
"""Update the agent in a branch's application container, which converge does not manage."""

from __future__ import annotations

import base64
from collections.abc import Callable
from pathlib import Path

import trivet
from trivet.branches.containers import APPLICATION, Containers
from trivet.changes.rollout.agents import PRINT_AGENT_MAIN, expected_agent_main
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


def update_agent(containers: Containers, log: Callable[[str], None]) -> None:
    """Replace an outdated agent, left by an earlier Trivet version, a snapshot or a parent environment."""
    if (
        containers.run_command(APPLICATION, ["python3", "-I", "-S", "-c", PRINT_AGENT_MAIN]).strip()
        == expected_agent_main()
    ):
        return
    log("  updating the agent")
    # Install the wrapper first, because the archive's version decides whether the update runs again.
    wrapper = (collection_root() / "roles" / "agent" / "templates" / "trivet-agent.j2").read_text(encoding="utf-8")
    containers.run_command(APPLICATION, ["sh", "-ec", INSTALL_WRAPPER, "sh", str(AGENT_PROGRAM.default)], stdin=wrapper)
    encoded_archive = base64.b64encode(archive.build(Path(trivet.__file__).parent)).decode()
    containers.run_command(APPLICATION, ["sh", "-ec", INSTALL, "sh", str(AGENT_ARCHIVE.default)], stdin=encoded_archive)
