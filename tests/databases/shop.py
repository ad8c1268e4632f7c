# SPDX-License-Identifier: GPL-3.0-or-later
"""An application whose node is this machine. Only SSH, the agent and the lease are replaced."""

from __future__ import annotations

import io
import shlex
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO

import pytest

from tests.databases.conftest import Scratch, Server
from tests.unit.environments import environment
from trivet.machines.app_access import application
from trivet.machines.app_access.application import ApplicationClient
from trivet.machines.remote import NodeCommand
from trivet.node.services.application.shell import CLIENTS
from trivet.operations import load

DATABASES = {"database": "shop", "reports": "reports"}


@dataclass
class Shop:
    """It has the databases `shop` and `reports`."""

    server: Server
    inside: ApplicationClient

    @classmethod
    def on(cls, server: Server, folder: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
        def command(_node: object, words: list[str], **_options: object) -> NodeCommand:
            end = words.index("--")
            rest = words[end + 1 :]
            if words[2] == "database":
                program, *options = CLIENTS[words[end - 2]]
                schema = words[3].removeprefix("--schema=") if "=" in words[3] else DATABASES[words[end - 1]]
                login = ["-uapp", "-psecret", f"--socket={server.socket}", "--default-character-set=utf8mb4"]
                rest = [program, "--no-defaults", *login, *options, *rest, schema]
            return NodeCommand(("env", "-C", str(folder), "sh", "-c", shlex.join(rest)))

        monkeypatch.setattr(application, "node_command", command)
        monkeypatch.setattr(load, "_exclusive", lambda *_arguments: nullcontext((Scratch(server), lambda: None)))
        given = replace(environment(), domains=("new.test",))
        relationships = {name: {"scheme": "mysql", "path": path, "username": "app"} for name, path in DATABASES.items()}
        shop = cls(server, ApplicationClient(given, given.nodes[0], "shop-0", {}, relationships))
        server.ask("CREATE OR REPLACE USER app@localhost IDENTIFIED BY 'secret'")
        shop.reset()
        return shop

    def reset(self, statements: str = "") -> None:
        """Start with empty databases, and run SQL as the application."""
        for name in DATABASES.values():
            self.server.ask(
                f"SET foreign_key_checks = 0; DROP DATABASE IF EXISTS {name}__previous;"
                f" CREATE OR REPLACE DATABASE {name} CHARACTER SET utf8mb4; GRANT ALL ON {name}.* TO app@localhost"
            )
        self.inside.load("database", [statements.encode()])

    def ask(self, statement: str) -> list[str]:
        """Run a query as the application and split the result at whitespace."""
        return self.inside.query("database", statement).split()

    def load(self, dump: bytes | str | IO[bytes], **options: bool) -> load.LoadResult:
        dump = dump.encode() if isinstance(dump, str) else dump
        stream = io.BytesIO(dump) if isinstance(dump, bytes) else dump
        return load.Load(self.inside, "database", "old.sql", **options).run(stream, lambda _count: None)

    def content(self, database: str = "shop") -> str:
        """Tables, rows, triggers, views and routines."""
        return self.server.dumped(database, "--routines", "--events")

    def state(self) -> str:
        """Return everything that a failed load must leave unchanged."""
        return self.content() + self.server.ask("SHOW DATABASES LIKE '%next'; SELECT User, Db FROM mysql.db ORDER BY 2")
