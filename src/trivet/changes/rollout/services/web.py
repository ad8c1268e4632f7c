# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the web server: it is drained through HAProxy alone, and warmed up before it serves."""

from __future__ import annotations

import json
from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks, Upgrade
from trivet.errors import RemoteError
from trivet.model.package_sources import PHP_SOURCE, PRESETS
from trivet.node.specs.php import NOT_IN_DEBIAN
from trivet.node.specs.web import PHP_VERSION

WARM_UP_SECONDS = 60
COMPILE_SECONDS = 90
"""Exceeds the agent's own limit."""
WARNING = "warm-up failed, so the first pages will be slow"


def warm_up(context: NodeContext) -> None:
    """Compile the PHP files that another node uses, and request the release's warm-up pages."""
    _compile_used_files(context)
    response = context.try_agent(WARNING, "release", "visit", timeout=WARM_UP_SECONDS) or {}
    if failed := [page["path"] for page in response.get("warmed", ()) if not 0 < page["status"] < 500]:
        context.tell(f"{WARNING}: {', '.join(failed)}")


def _compile_used_files(context: NodeContext) -> None:
    if not (files := _used_files(context)):
        return
    arguments = ("release", "compile")
    result = context.nodes.send(context.node, ["trivet-agent", *arguments], json.dumps(files), COMPILE_SECONDS)
    try:
        response = context.nodes.parse_response(result, arguments)
    except RemoteError as error:
        context.tell(f"{WARNING}: {error.message}")
    else:
        context.tell(f"OPcache warm-up: processed {response['compiled']} of {response['listed']} PHP files in use")


def _used_files(context: NodeContext) -> dict[str, list[str]]:
    """Return the files in the OPcache of the first other node that has any, by application."""
    for node in context.environment.proxies:
        if node.name != context.node.name:
            try:
                if files := context.nodes.agent(node, "release", "usage").get("files"):
                    return dict(files)
            except RemoteError as error:
                context.tell(f"cannot list the PHP files in use: {error.message}")
    return {}


def check_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Refuse if the target Debian cannot provide a required PHP version or extension. Warn if the version changes."""
    old, new = upgrade.before.php, upgrade.after.php
    if (configured := upgrade.environment.terms_on(upgrade.after.name)[PHP_VERSION]) != new:
        yield Refusal(
            f"php_fpm_version is {configured} in the inventory, but Debian {upgrade.after.version} has PHP {new}",
            f"remove it from {upgrade.environment.inventory}, once the application runs on PHP {new}",
        )
    elif unavailable := _unavailable_packages(upgrade):
        source = upgrade.environment.php_source
        setting = "set a php_source that has it" if source else f"add `{PHP_SOURCE}: {PRESETS[PHP_SOURCE].name}`"
        yield Refusal(
            f"a retained release needs {', '.join(unavailable)}, which Debian {upgrade.after.version} does not have",
            f"{setting} in {upgrade.environment.inventory}",
        )
    elif old != new and not upgrade.php_packages:
        yield (
            f"each upgraded node runs the application on PHP {new} instead of {old}: test it first in a "
            f"lab created with `--release {upgrade.after.name}`. The next deploy must specify `type: php:{new}`"
        )


def _unavailable_packages(upgrade: Upgrade) -> list[str]:
    """Return the required PHP versions and extensions that neither the target Debian nor ``php_source`` provides."""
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


HOOKS = ServiceHooks(drained_in=("web",), used_in=("web",), warm=warm_up, judge_upgrade=check_upgrade)
