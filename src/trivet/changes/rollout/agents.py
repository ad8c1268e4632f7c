# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect nodes whose agent differs from the controller's and may not support the commands that a change uses."""

from __future__ import annotations

from pathlib import Path

import trivet
from trivet.machines.remote import Nodes
from trivet.node.agent import archive
from trivet.node.specs.host import AGENT_ARCHIVE

PRINT_AGENT_MAIN = f"import zipfile; print(zipfile.ZipFile('{AGENT_ARCHIVE.default}').read('__main__.py').decode())"
"""Prints the archive's ``__main__.py``, which identifies its sources. A checksum would vary with the zlib version."""


def expected_agent_main() -> str:
    """Return the ``__main__.py`` of this version's agent archive. Reads all of the agent's sources."""
    return archive.starter(Path(trivet.__file__).parent).strip()


def foreign_agents(nodes: Nodes) -> tuple[str, ...]:
    """Return the reachable nodes that have a different agent, or none."""
    expected = expected_agent_main()
    results = nodes.run_on(nodes.environment.proxies, ["python3", "-I", "-S", "-c", PRINT_AGENT_MAIN], timeout=20)
    return tuple(result.node for result in results if result.reached and result.output.strip() != expected)
