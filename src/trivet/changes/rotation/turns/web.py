# SPDX-License-Identifier: GPL-3.0-or-later
"""The web server in a node's turn: HAProxy alone takes it out and in."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rotation.plan import Refusal
from trivet.changes.rotation.turn import Turn, Upgrade
from trivet.node.contracts.web import PHP_VERSION


def judge_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Tell that the application runs on another PHP, and refuse one that the inventory asks for and Debian lacks."""
    old, new = upgrade.before.php, upgrade.after.php
    if (asked := upgrade.environment.terms_on(upgrade.after.name)[PHP_VERSION]) != new:
        yield Refusal(
            f"php_fpm_version is {asked} in the inventory, and Debian {upgrade.after.version} has PHP {new}",
            f"remove it from {upgrade.environment.inventory}, once the application runs on PHP {new}",
        )
    elif old != new:
        yield (
            f"PHP {new} runs the application instead of {old}, on each node from its upgrade on: try it first, in a "
            f"lab of `--release {upgrade.after.name}`. The next deploy has to say `type: php:{new}`"
        )


TURN = Turn(drained_in=("web",), used_in=("web",), judge_upgrade=judge_upgrade)
