# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a candidate preload while its deploy hook runs, and verify its pages afterwards."""

from __future__ import annotations

import json
from collections.abc import Sequence

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance, preload, web
from trivet.node.services.application.instance import START_SECONDS, Instance
from trivet.node.services.web import opcache


def begin_preloading(target: Instance) -> None:
    """List the files that the active instance uses, and restart the candidate with them. That takes seconds."""
    running = {app.application: app for app in instance.active_instances()}
    for app in target.together:
        previous = running.get(app.application, app)
        if previous.name != app.name and preload.SETTINGS in app.files and (files := opcache.used_files(previous.name)):
            replace_file(app.directory / preload.LIST, json.dumps(files), 0o644)
            _systemctl("restart", [app], "--no-block")


def reload_and_warm(target: Instance, *, is_rollback: bool) -> tuple[list[web.PageResult], list[str]]:
    """Let the candidate see what the hook wrote. Return the results of the warm-up pages, and any warnings."""
    active = {app.name for app in instance.active_instances()}
    preloading = [app for app in target.together if app.name not in active and (app.directory / preload.LIST).exists()]
    others = (app for app in target.together if app not in preloading)
    _systemctl("reload", [app for app in others if not (is_rollback and _refresh(app))])
    try:
        # This waits for the restart.
        _systemctl("start", preloading)
        _systemctl("restart", [app for app in preloading if not _refresh(app)])
    except AgentError:
        problem = "PHP-FPM did not start"
    else:
        if not (problem := _describe_failure(pages := web.warm(target))) or not preloading:
            return pages, []
    for app in preloading:
        (app.directory / preload.LIST).unlink()
    _systemctl("restart", preloading)
    pages = web.warm(target)
    return pages, [] if _describe_failure(pages) else [f"OPcache preloading is off for this release: {problem} with it"]


def _refresh(app: Instance) -> bool:
    """Make an instance read its mounts again, without the reload that would empty OPcache. Return whether it did."""
    return opcache.invalidate(app.name, [mount.target for mount in app.mounts])


def _systemctl(verb: str, apps: Sequence[Instance], *options: str) -> None:
    if apps:
        run_command(["systemctl", verb, *options, *(app.unit for app in apps)], START_SECONDS)


def _describe_failure(pages: list[web.PageResult]) -> str:
    return next((f"{page.path} failed" for page in pages if not 0 < page.status < 500), "")
