# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent application`` commands: run a shell, a command or a database client in the active instance.

These print no JSON result. The requested program replaces the agent process, keeping its terminal and exit code.
"""

from __future__ import annotations

import argparse
import os
import pwd
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

from trivet.node.common.arguments import Subparsers, add_command
from trivet.node.common.errors import AgentError
from trivet.node.common.memory_file import memory_file
from trivet.node.services.application import hooks
from trivet.node.services.application.instance import Instance, active_instance, platform_variable

FRAGMENT_BYTES = 4 * 1024 * 1024
STREAMING_REPLICATION = (
    'EXECUTE IMMEDIATE IF(@@wsrep_on, \'SET SESSION wsrep_trx_fragment_unit="bytes",'
    f" wsrep_trx_fragment_size={FRAGMENT_BYTES}', 'DO 0')"
)
"""Replicate transactions in fragments. A large transaction sent at once would stall commits on the other nodes."""
CLIENTS: Mapping[str, Sequence[str]] = {
    "sql": ("mariadb",),
    "load": (
        *("mariadb", "--batch", "--binary-mode", "--max-allowed-packet=1G", f"--init-command={STREAMING_REPLICATION}"),
        *("--local-infile=0", "--skip-reconnect"),
    ),
    # Take a consistent snapshot using only the privileges on the application's own schema.
    "dump": (
        *("mariadb-dump", "--single-transaction", "--quick", "--no-tablespaces", "--hex-blob", "--skip-lock-tables"),
        # Table locks taken while loading a dump do not apply on the other nodes.
        *("--skip-add-locks", "--max-allowed-packet=1G"),
    ),
}
SCHEME = "mysql"
NO_RELEASE = "no release serves on this node"
"""The controller matches this text, so it must not change."""
WORLD_READABLE = 0o444
"""The client ignores a world-writable option file. This one is in memory, and only child processes inherit it."""


def add_commands(subparsers: Subparsers) -> None:
    parser = subparsers.add_parser("application", help="access the active application on this node")
    parser.add_argument("--of", default="", metavar="NAME", help="application name, if there are several")
    commands = parser.add_subparsers(required=True)
    add_command(commands, "describe", run_describe, "show mounts, relationships, crons and workers")
    shell = add_command(commands, "shell", run_shell, "run a shell or a command as the application's user")
    shell.add_argument("words", nargs="*")
    database = add_command(commands, "database", run_database, "run a database client for a relationship")
    database.add_argument("client", choices=CLIENTS)
    database.add_argument("relationship")
    database.add_argument("--table", action="append", default=[], help="dump only this table")
    database.add_argument("--schema", default="", help="use this database instead of the relationship's")
    database.add_argument("words", nargs="*")


def active_application(application: str) -> Instance:
    """Return an application's active instance. An empty name selects the default application."""
    if (active := active_instance()) is None:
        raise AgentError(NO_RELEASE)
    app = next((candidate for candidate in active.together if application in ("", candidate.application)), None)
    if app is None:
        names = ", ".join(candidate.application for candidate in active.together)
        raise AgentError(f"application {application!r} is not active on this node (available: {names})")
    return app


def run_describe(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Describe the active instance, omitting secrets."""
    app = active_application(args.of)
    return {
        "instance": app.name,
        "application": app.application,
        "user": app.user,
        "mounts": [{"path": mount.target, "source": mount.source, "shared": mount.shared} for mount in app.mounts],
        "relationships": {
            name: {key: item.get(key) for key in ("service", "scheme", "host", "port", "path", "username")}
            for name, item in relationships(app).items()
        },
        "crons": [cron.name for cron in app.crons],
        "workers": sorted(app.workers),
    }


def run_shell(args: argparse.Namespace, _config: Mapping[str, Any]) -> NoReturn:
    """Run a shell or a command in the active instance, without a time limit."""
    app = active_application(args.of)
    argv = [hooks.SHELL, *(["-c", hooks.shell_line(args.words)] if args.words else [])]
    run_options = ("--collect", "--wait", "--pty" if sys.stdin.isatty() else "--pipe")
    exec_program(
        hooks.instance_command(app, f"trivet-shell-{time.time_ns()}.service", None, argv, run_options=run_options)
    )


def run_database(args: argparse.Namespace, _config: Mapping[str, Any]) -> NoReturn:
    app = active_application(args.of)
    access = database_of(relationships(app), args.relationship)
    options = memory_file()
    options.write(client_options(access).encode())
    os.fchmod(options.fileno(), WORLD_READABLE)
    os.set_inheritable(options.fileno(), True)
    account = pwd.getpwnam(app.user)
    os.setgroups([])
    os.setgid(account.pw_gid)
    os.setuid(account.pw_uid)
    program, *rest = CLIENTS[args.client]
    schema = args.schema or str(access["path"])
    exec_program(
        [program, f"--defaults-file=/proc/self/fd/{options.fileno()}", *rest, *args.words, schema, *args.table]
    )


def exec_program(argv: Sequence[str]) -> NoReturn:
    os.execvp(argv[0], list(argv))


def relationships(app: Instance) -> dict[str, Mapping[str, Any]]:
    """Return the first endpoint of each of an instance's relationships, by name."""
    return {name: items[0] for name, items in sorted(platform_variable(app, "RELATIONSHIPS").items())}


def database_of(endpoints: Mapping[str, Mapping[str, Any]], name: str) -> Mapping[str, Any]:
    databases = [item for item, access in endpoints.items() if access.get("scheme") == SCHEME]
    if name not in databases:
        raise AgentError(f"the application has no database {name!r} (available: {', '.join(databases) or 'none'})")
    return endpoints[name]


def client_options(access: Mapping[str, Any]) -> str:
    """Build a MariaDB client option file (MariaDB, *Configuring MariaDB with option files*)."""
    values = {"host": access["host"], "port": access["port"], "user": access["username"]}
    escaped = str(access["password"]).replace("\\", "\\\\").replace('"', '\\"')
    lines = [f"{key}={value}" for key, value in values.items()]
    return "\n".join(["[client]", *lines, f'password="{escaped}"', "default-character-set=utf8mb4", ""])
