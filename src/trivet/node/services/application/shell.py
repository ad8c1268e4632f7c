# SPDX-License-Identifier: GPL-3.0-or-later
"""``application …``: what a person does in the application that serves: a shell, a command, a client of its database.

These commands give no JSON answer: the process becomes what was asked for, with its terminal and its exit code.
"""

from __future__ import annotations

import argparse
import base64
import json
import os
import pwd
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.services.application import hooks, instance
from trivet.node.services.application.instance import Instance

FRAGMENT_BYTES = 4 * 1024 * 1024
IN_FRAGMENTS = (
    'EXECUTE IMMEDIATE IF(@@wsrep_on, \'SET SESSION wsrep_trx_fragment_unit="bytes",'
    f" wsrep_trx_fragment_size={FRAGMENT_BYTES}', 'DO 0')"
)
"""A transaction goes to the other nodes piece by piece: commits would wait there for a large one that comes at once."""
CLIENTS: Mapping[str, Sequence[str]] = {
    "sql": ("mariadb",),
    "load": (
        *("mariadb", "--batch", "--binary-mode", "--max-allowed-packet=1G", f"--init-command={IN_FRAGMENTS}"),
        *("--local-infile=0", "--skip-reconnect"),
    ),
    # One snapshot, and nothing that needs more than the rights on the application's own schema.
    "dump": (
        *("mariadb-dump", "--single-transaction", "--quick", "--no-tablespaces", "--hex-blob", "--skip-lock-tables"),
        # Locks that a dump takes when it is loaded are nobody's on the other nodes.
        *("--skip-add-locks", "--max-allowed-packet=1G"),
    ),
}
RELATIONSHIPS = "MAGENTO_CLOUD_RELATIONSHIPS"
SCHEME = "mysql"
NO_RELEASE = "no release serves on this node"
READ_BY_ALL = 0o444
"""The client passes over a file that others may write; this one is in memory, and only its heirs have it."""


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``application …`` to the agent's command line."""
    parser = subparsers.add_parser("application", help="what serves on this node, from inside")
    parser.add_argument("--of", default="", metavar="NAME", help="the application, where several serve")
    commands = parser.add_subparsers(required=True)
    commands.add_parser("describe", help="its mounts, relationships, crons and workers").set_defaults(run=run_describe)
    shell = commands.add_parser("shell", help="become a shell or a command in it, as its account")
    shell.add_argument("words", nargs="*")
    shell.set_defaults(run=run_shell)
    database = commands.add_parser("database", help="become a client of a database that it relates to")
    database.add_argument("client", choices=CLIENTS)
    database.add_argument("relationship")
    database.add_argument("--table", action="append", default=[], help="of a dump: this one, not all")
    database.add_argument("--schema", default="", help="use this database instead of the relationship's")
    database.add_argument("words", nargs="*")
    database.set_defaults(run=run_database)


def serving(application: str) -> Instance:
    """The instance that customers get from this node.

    Args:
        application: its name; empty for the one that answers by default.

    Raises:
        AgentError: there is none.
    """
    name = instance.current()
    if name is None:
        raise AgentError(NO_RELEASE)
    together = instance.load(name).together
    found = next((one for one in together if application in ("", one.application)), None)
    if found is None:
        names = ", ".join(one.application for one in together)
        raise AgentError(f"no application {application!r} serves here; there are {names}")
    return found


def run_describe(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """What can be entered, without a secret."""
    found = serving(args.of)
    return {
        "instance": found.name,
        "application": found.application,
        "user": found.user,
        "mounts": [{"path": mount.target, "source": mount.source, "shared": mount.shared} for mount in found.mounts],
        "relationships": {
            name: {key: item.get(key) for key in ("service", "scheme", "host", "port", "path", "username")}
            for name, item in relationships(found).items()
        },
        "crons": [cron.name for cron in found.crons],
        "workers": sorted(found.workers),
    }


def run_shell(args: argparse.Namespace, _config: Mapping[str, Any]) -> NoReturn:
    """Become it. With a terminal it is a person's, and lives as long as that one stays."""
    found = serving(args.of)
    words = [hooks.SHELL, *(["-c", hooks.shell_line(args.words)] if args.words else [])]
    ways = ("--collect", "--wait", "--pty" if sys.stdin.isatty() else "--pipe")
    become(hooks.within(found, f"trivet-shell-{time.time_ns()}.service", None, words, ways=ways))


def run_database(args: argparse.Namespace, _config: Mapping[str, Any]) -> NoReturn:
    """Become the client, as the application's account."""
    found = serving(args.of)
    access = database_of(relationships(found), args.relationship)
    options = os.memfd_create("client", 0)
    os.write(options, client_options(access).encode())
    os.fchmod(options, READ_BY_ALL)
    account = pwd.getpwnam(found.user)
    os.setgroups([])
    os.setgid(account.pw_gid)
    os.setuid(account.pw_uid)
    program, *rest = CLIENTS[args.client]
    schema = args.schema or str(access["path"])
    become([program, f"--defaults-file=/proc/self/fd/{options}", *rest, *args.words, schema, *args.table])


def become(words: Sequence[str]) -> NoReturn:
    """Have a program in the place of this one."""
    os.execvp(words[0], list(words))


def relationships(found: Instance) -> dict[str, Mapping[str, Any]]:
    """The endpoints that an instance relates to, by the relationship's name."""
    given = json.loads(base64.b64decode(found.environment.get(RELATIONSHIPS, "e30=")))
    return {name: items[0] for name, items in sorted(given.items())}


def database_of(known: Mapping[str, Mapping[str, Any]], name: str) -> Mapping[str, Any]:
    """The database of a relationship.

    Raises:
        AgentError: there is none of that name; names those that there are.
    """
    databases = [item for item, access in known.items() if access.get("scheme") == SCHEME]
    if name not in databases:
        raise AgentError(f"the application has no database {name!r}; it has {', '.join(databases) or 'none'}")
    return known[name]


def client_options(access: Mapping[str, Any]) -> str:
    """An option file of MariaDB's clients (MariaDB, *Configuring MariaDB with option files*)."""
    values = {"host": access["host"], "port": access["port"], "user": access["username"]}
    escaped = str(access["password"]).replace("\\", "\\\\").replace('"', '\\"')
    lines = [f"{key}={value}" for key, value in values.items()]
    return "\n".join(["[client]", *lines, f'password="{escaped}"', "default-character-set=utf8mb4", ""])
