# SPDX-License-Identifier: GPL-3.0-or-later
"""The web server in a node's turn: HAProxy alone takes it out and in."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import ServiceHooks, Upgrade
from trivet.model.package_sources import PHP_SOURCE, PRESETS
from trivet.node.specs.php import NOT_IN_DEBIAN
from trivet.node.specs.web import PHP_VERSION


def judge_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Refuse a PHP that the inventory or a kept release needs and the next Debian cannot get; warn of a change."""
    old, new = upgrade.before.php, upgrade.after.php
    if (asked := upgrade.environment.terms_on(upgrade.after.name)[PHP_VERSION]) != new:
        yield Refusal(
            f"php_fpm_version is {asked} in the inventory, and Debian {upgrade.after.version} has PHP {new}",
            f"remove it from {upgrade.environment.inventory}, once the application runs on PHP {new}",
        )
    elif unavailable := _unavailable(upgrade):
        source = upgrade.environment.php_source
        setting = "set a php_source that has it" if source else f"add `{PHP_SOURCE}: {PRESETS[PHP_SOURCE].name}`"
        yield Refusal(
            f"a kept release needs {', '.join(unavailable)}, which Debian {upgrade.after.version} does not have",
            f"{setting} in {upgrade.environment.inventory}",
        )
    elif old != new and not upgrade.php_packages:
        yield (
            f"PHP {new} runs the application instead of {old}, on each node from its upgrade on: try it first, in a "
            f"lab of `--release {upgrade.after.name}`. The next deploy has to say `type: php:{new}`"
        )


def _unavailable(upgrade: Upgrade) -> list[str]:
    """The PHP versions and extension packages of kept releases that neither the next Debian nor the source has."""
    source, unavailable = upgrade.environment.php_source, set()
    for package in upgrade.php_packages:
        version, _, name = package.removeprefix("php").partition("-")
        if source is not None and version in source.versions:
            continue
        if version != upgrade.after.php:
            unavailable.add(f"PHP {version}")
        elif name in NOT_IN_DEBIAN[upgrade.after.name]:
            unavailable.add(package)
    return sorted(unavailable)


HOOKS = ServiceHooks(drained_in=("web",), used_in=("web",), judge_upgrade=judge_upgrade)
