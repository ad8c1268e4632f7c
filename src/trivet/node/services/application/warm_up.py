# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload a candidate after its deploy hook, with preloading if its pages work that way."""

from __future__ import annotations

import json
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance, preload, web
from trivet.node.services.application.instance import START_SECONDS, Instance


def reload_and_warm(target: Instance, *, is_rollback: bool) -> tuple[list[web.PageResult], list[str]]:
    """Return the results of the warm-up pages, and any warnings."""
    lists = {} if is_rollback else _write_preload_lists(target)
    others = [app for app in target.together if app.unit not in lists]
    if units := [app.unit for app in others if not (is_rollback and web.refresh(app))]:
        run_command(["systemctl", "reload", *units], START_SECONDS)
    if not lists:
        return web.warm(target), []
    try:
        # Unlike a reload, a restart waits for PHP-FPM, so no page is served without preloading.
        run_command(["systemctl", "restart", *lists], START_SECONDS)
    except AgentError:
        problem = "PHP-FPM did not start"
    else:
        if not (problem := _describe_failure(pages := web.warm(target))):
            return pages, []
    for path in lists.values():
        path.unlink()
    run_command(["systemctl", "restart", *lists], START_SECONDS)
    pages = web.warm(target)
    return pages, [] if _describe_failure(pages) else [f"OPcache preloading is off for this release: {problem} with it"]


def _describe_failure(pages: list[web.PageResult]) -> str:
    return next((f"{page.path} failed" for page in pages if not 0 < page.status < 500), "")


def _write_preload_lists(target: Instance) -> dict[str, Path]:
    """List the files that the active instance uses for the next start of the target. Return the lists by unit."""
    active = instance.active_instance()
    running = {app.application: app for app in active.together} if active else {}
    lists = {}
    for app in target.together:
        previous = running.get(app.application, app)
        if previous.name != app.name and preload.SETTINGS in app.files and (files := web.used_files(app, previous)):
            lists[app.unit] = app.directory / preload.LIST
            replace_file(lists[app.unit], json.dumps(files), 0o644)
    return lists
