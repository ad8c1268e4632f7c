# SPDX-License-Identifier: GPL-3.0-or-later
"""Run SQL as the application's database user and system user, because the statements may come from its code."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.memory_file import memory_file
from trivet.node.common.sql import identifier
from trivet.node.services.application import hooks, magento
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.shell import WORLD_READABLE, client_options

TIMEOUT_SECONDS = 300.0


@dataclass(frozen=True)
class Database:
    """A database and the settings to connect to it.

    Attributes:
        user: System user that the clients run as; empty for the calling user.
        options: Contents of the client option file.
        prefix: Table name prefix.
    """

    name: str
    user: str
    options: str = field(repr=False)
    prefix: str = ""

    def table(self, name: str) -> str:
        return identifier(self.prefix + name)

    def ask(self, statements: str) -> str:
        """Run statements and return their rows, one per line, tab-separated and unescaped.

        Raises:
            AgentError: A statement failed. Earlier statements are not rolled back.
        """
        return self._run(["mariadb", "--batch", "--raw", "--skip-column-names", "--", self.name], statements)

    def dump(self, tables: list[str], *options: str) -> str:
        """Dump tables as SQL, without their triggers and without blocking other sessions."""
        base_options = ["--single-transaction", "--skip-triggers", "--skip-add-locks", "--no-tablespaces", "--hex-blob"]
        return self._run(["mariadb-dump", *base_options, *options, "--", self.name, *tables], "")

    def _run(self, command: list[str], stdin: str) -> str:
        with memory_file() as options:
            options.write(self.options.encode())
            os.fchmod(options.fileno(), WORLD_READABLE)
            defaults_option = f"--defaults-file=/proc/self/fd/{options.fileno()}"
            argv = [command[0], defaults_option, "--max-allowed-packet=1G", *command[1:]]
            try:
                result = subprocess.run(
                    hooks.as_user(self.user, *argv) if self.user else argv,
                    input=stdin.encode(errors="surrogateescape"),
                    capture_output=True,
                    pass_fds=[options.fileno()],
                    timeout=TIMEOUT_SECONDS,
                    check=False,
                )
            except subprocess.TimeoutExpired as error:
                raise AgentError(f"{command[0]} timed out after {TIMEOUT_SECONDS:.0f} s") from error
        if result.returncode != 0:
            raise AgentError(
                result.stderr.decode(errors="replace").strip().rpartition("\n")[2] or f"{command[0]} failed"
            )
        return result.stdout.decode(errors="surrogateescape")


def read_env_php(instance: Instance) -> dict[str, Any]:
    return hooks.evaluate_php(
        instance, f"$answer = require '{magento.SETTINGS_DIRECTORY}/{magento.SETTINGS}';", TIMEOUT_SECONDS
    )


def database_of(instance: Instance) -> Database:
    return database_from_env_php(read_env_php(instance), instance.user)


def database_from_env_php(settings: Mapping[str, Any], user: str) -> Database:
    try:
        access = settings["db"]["connection"]["default"]
        host, _, port = access["host"].partition(":")
        # Port 0 makes the client use the default port, as PHP does.
        options = client_options({**access, "host": host, "port": port or 0})
        return Database(access["dbname"], user, options, settings["db"].get("table_prefix") or "")
    except (KeyError, TypeError) as error:
        raise AgentError(f"{magento.SETTINGS} does not configure a database") from error


def script(statements: list[str]) -> str:
    """Build a script that runs each statement verbatim, with the settings of Magento's ``Pdo\\Mysql::startSetup``."""
    lines = (f"EXECUTE IMMEDIATE _utf8mb4 X'{statement.encode().hex()}';" for statement in statements)
    return "\n".join(["SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0;", *lines, ""])
