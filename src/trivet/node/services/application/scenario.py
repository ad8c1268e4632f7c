# SPDX-License-Identifier: GPL-3.0-or-later
"""Shows a hook a shorter scenario of ece-tools in the place of its release's own, which stays as it was built."""

from __future__ import annotations

from trivet.node.contracts.application import HOME
from trivet.node.services.application import ece_tools
from trivet.node.services.application.instance import Instance


def of(found: Instance) -> bytes | None:
    """The scenario that the deploy hook runs; None when it runs none that can be shortened."""
    path = found.code / ece_tools.SCENARIO
    if not ece_tools.runs_scenario(found.hooks.get("deploy", "")) or not path.is_file():
        return None
    text = path.read_bytes()
    return text if ece_tools.is_known(text) else None


def shortened(found: Instance, *, upgrade: bool, static: bool) -> dict[str, str]:
    """What a hook must see to leave ``setup:upgrade`` or static content out: files of this node by their path."""
    text = of(found)
    if text is None or (upgrade and static):
        return {}
    return _shown(found, ece_tools.shortened(text, upgrade=upgrade, static=static))


def static_alone(found: Instance) -> dict[str, str]:
    """What ece-tools must see to make static content, and nothing else."""
    return _shown(found, ece_tools.static_alone((found.code / ece_tools.SCENARIO).read_bytes()))


def _shown(found: Instance, text: str) -> dict[str, str]:
    path = found.directory / "scenario.xml"
    path.write_text(text, encoding="utf-8")
    path.chmod(0o644)
    return {f"{HOME}/{ece_tools.SCENARIO}": str(path)}
