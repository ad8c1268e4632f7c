# SPDX-License-Identifier: GPL-3.0-or-later
"""What the rules need to know about this node: the admin panel's path, and its capacity."""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.services.guard.maps import Machine
from trivet.node.specs.guard import DIRECTORY
from trivet.node.specs.web import POOL_FILE

ADMIN_FILE = "admin-routes.json"
"""A local copy, because the shared volume is not mounted yet when HAProxy starts."""
SEGMENT = r"[\w-]{1,100}"
FRONT_NAME = re.compile(rf"""['"]frontName['"]\s*=>\s*['"]({SEGMENT})['"]""", re.ASCII)


def describe() -> Machine:
    workers = None
    with suppress(OSError):
        workers = re.search(r"(?m)^pm\.max_children = (\d+)", POOL_FILE.read_text(encoding="utf-8"))
    # Customers keep half of the cores.
    anonymous = max(1, min(int(workers[1]) // 4, len(os.sched_getaffinity(0)) // 2)) if workers else 0
    return Machine(_stored_admin_routes(), anonymous)


def _stored_admin_routes() -> tuple[str, ...]:
    with suppress(OSError, ValueError):
        return tuple(json.loads((DIRECTORY.default / ADMIN_FILE).read_text(encoding="utf-8")))
    return ()


def refresh_admin_routes() -> None:
    """Read the admin paths of all instances, so that a new one is restricted before it gets requests."""
    # Imported here: HAProxy's start waits for this module, and needs only the stored paths.
    from trivet.node.services.application import instance, magento, settings

    names: set[str] = set()
    for name in instance.list_names():
        # An instance can be removed concurrently.
        with suppress(AgentError, FileNotFoundError):
            app = instance.load(name)
            names.add(str(instance.platform_variable(app, "VARIABLES").get("ADMIN_URL", "")).strip("/"))
            directory = settings.directory_of(app) or app.code / magento.SETTINGS_DIRECTORY
            names.update(
                FRONT_NAME.findall((directory / magento.SETTINGS).read_text(encoding="utf-8", errors="replace"))
            )
    routes = tuple(sorted(f"* /{name}" for name in names if re.fullmatch(SEGMENT, name, re.ASCII)))
    # Without the shared volume no path is found, and the known ones must stay restricted.
    if routes and routes != _stored_admin_routes():
        replace_file(DIRECTORY.default / ADMIN_FILE, json.dumps(routes), PRIVATE)
