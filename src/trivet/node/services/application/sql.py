# SPDX-License-Identifier: GPL-3.0-or-later
"""SQL with the rights of the application, of the database and of the node alike: the statements may be its own."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.sql import identifier
from trivet.node.services.application import hooks, magento
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.shell import READ_BY_ALL, client_options

SECONDS = 300.0


@dataclass(frozen=True)
class Database:
    """One database of a server.

    Attributes:
        user: account of the node that its clients run as; empty for the caller's own.
        options: their option file.
        prefix: that the names of its tables begin with.
    """

    name: str
    user: str
    options: str = field(repr=False)
    prefix: str = ""

    def table(self, name: str) -> str:
        """A table of Magento as SQL names it here."""
        return identifier(self.prefix + name)

    def ask(self, statements: str) -> str:
        """The rows that statements give: a line each, with tabs between columns, nothing escaped.

        Raises:
            AgentError: one fails; those before it are done.
        """
        return self._run(["mariadb", "--batch", "--raw", "--skip-column-names", "--", self.name], statements)

    def dump(self, tables: list[str], *options: str) -> str:
        """Tables as SQL, without their triggers. Nobody waits for it.

        Raises:
            AgentError: they cannot be read.
        """
        plain = ["--single-transaction", "--skip-triggers", "--skip-add-locks", "--no-tablespaces", "--hex-blob"]
        return self._run(["mariadb-dump", *plain, *options, "--", self.name, *tables], "")

    def _run(self, words: list[str], given: str) -> str:
        with os.fdopen(os.memfd_create("client"), "wb", buffering=0) as options:
            options.write(self.options.encode())
            os.fchmod(options.fileno(), READ_BY_ALL)
            own = f"--defaults-file=/proc/self/fd/{options.fileno()}"
            argv = [words[0], own, "--max-allowed-packet=1G", *words[1:]]
            try:
                done = subprocess.run(
                    hooks.as_user(self.user, *argv) if self.user else argv,
                    input=given.encode(errors="surrogateescape"),
                    capture_output=True,
                    pass_fds=[options.fileno()],
                    timeout=SECONDS,
                    check=False,
                )
            except subprocess.TimeoutExpired as problem:
                raise AgentError(f"{words[0]} did not end within {SECONDS:.0f} s") from problem
        if done.returncode != 0:
            raise AgentError(done.stderr.decode(errors="replace").strip().rpartition("\n")[2] or f"{words[0]} failed")
        return done.stdout.decode(errors="surrogateescape")


def settings_of(found: Instance) -> dict[str, Any]:
    """What ``env.php`` of a Magento says.

    Raises:
        AgentError: there is none.
    """
    return hooks.ask_php(found, f"$answer = require '{magento.SETTINGS_FOLDER}/{magento.SETTINGS}';", SECONDS)


def database_in(settings: Mapping[str, Any], user: str) -> Database:
    """The database that ``env.php`` names.

    Raises:
        AgentError: it names none.
    """
    try:
        access = settings["db"]["connection"]["default"]
        host, _, port = access["host"].partition(":")
        # With 0 a client takes the default port, as PHP does.
        options = client_options({**access, "host": host, "port": port or 0})
        return Database(access["dbname"], user, options, settings["db"].get("table_prefix") or "")
    except (KeyError, TypeError) as problem:
        raise AgentError(f"{magento.SETTINGS} names no database") from problem


def script(statements: list[str]) -> str:
    """Statements as Magento runs those of its schema (``Pdo\\Mysql::startSetup``). Each reaches the server whole."""
    lines = (f"EXECUTE IMMEDIATE _utf8mb4 X'{statement.encode().hex()}';" for statement in statements)
    return "\n".join(["SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0;", *lines, ""])
