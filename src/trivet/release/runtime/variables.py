# SPDX-License-Identifier: GPL-3.0-or-later
"""The platform's environment variables for hooks, crons, workers, PHP-FPM and shells.

Names and formats follow Adobe's guide (environment/variables-cloud.md) and ece-tools (src/Config/Environment*.php).
Each variable is set as both ``MAGENTO_CLOUD_X`` and ``PLATFORM_X``.
"""

from __future__ import annotations

import base64
import json
import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import Any

from trivet.errors import InputError
from trivet.release.project.application import MAX_VARIABLE_BYTES, Application
from trivet.release.project.check import Project
from trivet.release.project.routes import Route
from trivet.release.project.variables import PLATFORM_PREFIXES, for_code, for_processes
from trivet.release.runtime.access import ServiceAccess
from trivet.release.runtime.paths import HOME, find_mount
from trivet.release.runtime.routes import environment_routes
from trivet.user_input import PROCESS_VARIABLE_NAME


def process_variables(
    project: Project,
    application: Application,
    *,
    environment: str,
    project_id: str,
    tree: str,
    services: Mapping[str, ServiceAccess],
    domains: Sequence[str],
    custom: Mapping[str, str],
    entropy: str = "",
    smtp_host: str = "",
) -> dict[str, str]:
    """Return all environment variables for an application's processes.

    The platform's variables override the environment's ``env:X``, which override the application's ``variables.env``.

    Args:
        environment: Environment name, also used as the branch name.
        tree: Git tree id of the build.
        services: Result of :func:`trivet.release.runtime.access.resolve_relationships`.
        domains: Host names, primary first.
        custom: The environment's variables, with their prefixes.
        entropy: A stable secret that applications use for signing.
        smtp_host: Mail server; empty if mail is disabled.

    Raises:
        InputError: A name or value is invalid, or is larger than 128 KiB.
    """
    platform = {
        "APP_DIR": HOME,
        "APPLICATION": _encoded(_application(application)),
        "APPLICATION_NAME": application.name,
        "BRANCH": environment,
        "DOCUMENT_ROOT": document_root(application),
        "ENVIRONMENT": environment,
        "LOCKS_DIR": locks_directory(application),
        "PROJECT": project_id,
        "PROJECT_ENTROPY": entropy,
        "RELATIONSHIPS": _encoded(
            {name: [access.to_dict(f"{project_id}-{environment}")] for name, access in services.items()}
        ),
        "ROUTES": _encoded(_routes(environment_routes(project, domains, environment))),
        "SMTP_HOST": smtp_host,
        "TREE_ID": tree,
        "VARIABLES": _encoded(for_code(custom)),
    }
    merged = {
        **application.environment,
        **for_processes(custom),
        **{f"{prefix}{name}": value for prefix in PLATFORM_PREFIXES for name, value in platform.items()},
    }
    for name, value in merged.items():
        _check_variable(name, value)
    return merged


def document_root(application: Application) -> str:
    """Return the root of the location ``/``, as the application sees it."""
    root = str(application.locations.get("/", {}).get("root") or "").strip("/")
    return posixpath.normpath(posixpath.join(HOME, root))


def locks_directory(application: Application) -> str:
    """Return the directory for Magento's file locks: on ``var`` if that is shared, so that locks span all nodes."""
    mount = find_mount(application, "var/locks")
    return f"{HOME}/var/locks" if mount is not None and mount.source in ("shared", "service") else "/tmp/locks"


def _check_variable(name: str, value: str) -> None:
    if not re.fullmatch(PROCESS_VARIABLE_NAME, name):
        raise InputError(f"`{name}` is not a valid variable name: use letters, digits and _")
    if "\0" in value:
        raise InputError(f"variable {name} must not contain a null byte")
    size = len(name.encode()) + len(value.encode()) + 2
    if size > MAX_VARIABLE_BYTES:
        raise InputError(f"variable {name} is {size} bytes; the kernel's limit is {MAX_VARIABLE_BYTES}")


def _encoded(data: Any) -> str:
    return base64.b64encode(json.dumps(data, separators=(",", ":")).encode()).decode("ascii")


def _application(application: Application) -> dict[str, Any]:
    """Return the value of ``MAGENTO_CLOUD_APPLICATION`` before encoding."""
    return {
        "name": application.name,
        "type": f"{application.runtime}:{application.version}",
        "build": {"flavor": application.flavor},
        "dependencies": application.dependencies,
        "runtime": {
            "extensions": list(application.extensions),
            "disabled_extensions": list(application.disabled_extensions),
        },
        "relationships": {item.name: f"{item.service}:{item.endpoint}" for item in application.relationships},
        "disk": application.disk_mb,
        "mounts": {
            mount.path: {"path": mount.source_path, "orig": f"{mount.source}:files/{mount.source_path}"}
            for mount in application.mounts
        },
        "hooks": {name: application.hooks.get(name) for name in ("build", "deploy", "post_deploy")},
        "crons": {
            item.name: {
                "spec": item.spec,
                "cmd": item.command,
                "shutdown_timeout": item.shutdown_timeout_seconds,
                "timeout": item.timeout_seconds,
            }
            for item in application.crons
        },
        "workers": {name: {"commands": {"start": start}} for name, start in application.workers.items()},
        "variables": {"env": application.environment, "php": application.ini},
        "web": {"locations": application.locations},
    }


def _routes(routes: Sequence[Route]) -> dict[str, Any]:
    """Return the routes in the platform's format: one is primary, and path redirects are omitted."""
    primary = _primary(routes)
    return {
        route.url: {
            "type": route.type,
            "original_url": route.original_url,
            "primary": route is primary,
            "id": route.id,
            "attributes": route.attributes,
            **({"upstream": route.upstream} if route.type == "upstream" else {"to": route.to}),
        }
        for route in routes
    }


def _primary(routes: Sequence[Route]) -> Route | None:
    """Return the route marked primary, or else the primary domain's first upstream route, preferring HTTPS."""
    upstream = [route for route in routes if route.type == "upstream"]
    marked = [route for route in upstream if route.primary]
    return min(
        marked or upstream,
        key=lambda route: (
            not re.fullmatch(r"https?://\{(default|all)\}/", route.original_url),
            not route.url.startswith("https://"),
        ),
        default=None,
    )
