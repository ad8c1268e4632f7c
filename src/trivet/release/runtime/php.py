# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a release's PHP-FPM configuration and PHP settings."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping

from trivet.errors import InputError
from trivet.release.project.application import Application
from trivet.release.project.literals import CONTROL, INI_NAME, double_quoted
from trivet.release.runtime.paths import HOME, ReleasePaths

LOGS = "/var/log/trivet-app"
"""Directory of the per-application slow logs; created by the systemd unit."""
MAGENTO_INI = {"variables_order": "EGPCS"}
"""Magento reads ``CONFIG__…`` from ``$_ENV``, which Debian's PHP leaves empty by default."""
BLACKLIST = re.compile(
    r"^(?P<head>[ \t]*opcache\.blacklist_filename[ \t]*=[ \t]*)(?P<quote>[\"']?)(?=[^/\s\"'$])", re.M
)
_PLAIN = re.compile(r"-?\d+[KMGkmg]?|[A-Za-z]\w*")


def render_pool(
    application: Application, paths: ReleasePaths, *, user: str, master_file: str, pool_file: str, spare: bool = True
) -> str:
    """Return the configuration of a PHP-FPM master with one pool. It runs under systemd and logs to syslog.

    Args:
        user: User and group of the pool.
        master_file: File on the node with the global settings, such as ``process_control_timeout``.
        pool_file: File on the node with the ``pm`` sizes and ``request_slowlog_timeout``.
        spare: Keep idle workers. A node's memory is sized for the idle workers of only one application.
    """
    lines = [
        "[global]",
        f"pid = {posixpath.splitext(paths.socket)[0]}.pid",
        "error_log = syslog",
        f"syslog.ident = trivet-app-{application.name}",
        "log_limit = 8192",
        "daemonize = no",
        f"include = {master_file}",
        "emergency_restart_threshold = 10",
        "emergency_restart_interval = 1m",
        "",
        f"[{application.name}]",
        f"user = {user}",
        f"group = {user}",
        f"listen = {paths.socket}",
        f"listen.owner = {user}",
        "listen.group = www-data",
        "listen.mode = 0660",
        "listen.backlog = 1024",
        f"chdir = {paths.home}",
        "pm.status_path = /fpm-status",
        "ping.path = /fpm-ping",
        f"slowlog = {LOGS}/{application.name}-slow.log",
        "catch_workers_output = yes",
        "decorate_workers_output = no",
        "; The unit gives the variables of the platform.",
        "clear_env = no",
        f"include = {pool_file}",
        *(["pm = ondemand"] if not spare else []),
    ]
    return "\n".join([*lines, ""])


def render_ini(application: Application, php_ini: str | None, extra: Mapping[str, str]) -> str:
    """Return an application's PHP settings, for both PHP-FPM and the command line.

    Args:
        php_ini: The project's ``php.ini``, if any. It is copied unchanged, except that ``${MAGENTO_CLOUD_APP_DIR}`` and
            a relative ``opcache.blacklist_filename`` are resolved. ``variables.php`` overrides it.
        extra: The environment's ``php:…`` variables, which override everything else.

    Raises:
        InputError: A name or value is not valid in a php.ini.
    """
    text = (php_ini or "").removeprefix("\ufeff")
    for name in ("MAGENTO_CLOUD_APP_DIR", "PLATFORM_APP_DIR"):
        text = text.replace(f"${{{name}}}", HOME)
    text = BLACKLIST.sub(rf"\g<head>\g<quote>{HOME}/", text)
    settings = {**application.ini, **extra}
    if not settings:
        return text
    # Start a new section, or the settings would fall into the last section of the project's file.
    lines = ["[PHP]", *(f"{name} = {_format_value(name, value)}" for name, value in settings.items()), ""]
    return "\n".join([*([text.rstrip("\r\n")] if text else []), *lines])


def _format_value(name: str, value: str) -> str:
    if not INI_NAME.fullmatch(name):
        raise InputError(f"`{name}` is not a valid PHP setting name")
    if CONTROL.search(value) or "${" in value:
        raise InputError(f"the PHP setting {name} must not contain a control character or `${{`")
    return value if _PLAIN.fullmatch(value) else double_quoted(value)
