# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the nodes have the agent that this runner was made with: another may not know what a change asks of it."""

from __future__ import annotations

from pathlib import Path

import trivet
from trivet.machines.remote import Nodes
from trivet.node.agent import archive
from trivet.node.specs.host import AGENT_ARCHIVE

READ = f"import zipfile; print(zipfile.ZipFile('{AGENT_ARCHIVE.default}').read('__main__.py').decode())"
"""What the archive starts with names its sources; its bytes depend on the zlib of the machine that packed it."""


def own_starter() -> str:
    """What ``READ`` prints of the agent of this Trivet. It reads all sources of the agent."""
    return archive.starter(Path(trivet.__file__).parent).strip()


def foreign_agents(nodes: Nodes) -> tuple[str, ...]:
    """Names of the nodes that answer and have another agent, or none."""
    own = own_starter()
    answers = nodes.run_on(nodes.environment.proxies, ["python3", "-I", "-S", "-c", READ], timeout=20)
    return tuple(answer.node for answer in answers if answer.reached and answer.output.strip() != own)
