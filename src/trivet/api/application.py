# SPDX-License-Identifier: GPL-3.0-or-later
"""The application's variables, crons, logs and Magento settings."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import asdict, replace
from functools import cached_property
from typing import Any, TypeVar

from trivet.api.environment import Environment
from trivet.branches.variables import Variable
from trivet.changes.run.events import Listener, Progressed, ignore_event
from trivet.changes.run.lease import run_owner
from trivet.errors import InputError
from trivet.machines.app_access import crons
from trivet.machines.app_access.application import connect_to_application
from trivet.operations import magento, variables
from trivet.operations.application import LogLine, Logs, follow_query, log_query, read_query
from trivet.operations.grid_proxy import on_grid
from trivet.operations.magento import BaseUrl, EncryptionKeys

Result = TypeVar("Result")


class Variables:
    """Variables that the application gets at its next deploy: NAME, env:NAME, php:NAME and build:NAME.

    Args:
        environment: An environment, its name, or PROJECT:BRANCH.
    """

    def __init__(self, environment: Environment | str) -> None:
        self._environment = environment
        self._label = environment if isinstance(environment, str) else environment.label

    @cached_property
    def _store(self) -> variables.Variables:
        if isinstance(self._environment, str) or self._environment.is_branch:
            return variables.variables_for(self._label)
        return variables.variables_of_inventory(self._environment.description)

    @property
    def environment_name(self) -> str:
        """The name of the environment or branch."""
        return self._store.name

    def apply_command(self, name: str) -> str:
        """Return the command that applies a change to this variable."""
        return self._store.applied_by(name)

    def all(self) -> dict[str, Variable]:
        """Return all variables by name, including inherited ones. Sensitive values are returned empty."""

        def read() -> list[dict[str, Any]]:
            return [{**asdict(item), "from": item.origin} for item in self._store.all().values()]

        items = (
            Variable(row["name"], row["value"], row["sensitive"], row["from"]) for row in self._run(["list"], read)
        )
        return {item.name: replace(item, value="") if item.sensitive else item for item in items}

    def get(self, name: str) -> str:
        """Return the value of a variable that is not sensitive."""

        def read() -> dict[str, str]:
            if (variable := self._store.all().get(name)) is None:
                raise InputError(f"{self._store.name} has no variable {name}", f"trivet variable list {self._label}")
            if variable.sensitive:
                raise InputError(f"{name} is sensitive", self._store.told_by)
            return {"value": variable.value}

        return self._run(["get"], read, name)["value"]

    def set(self, name: str, value: str, *, sensitive: bool = False) -> bool:
        """Set a variable, and return whether it changed. A sensitive one is stored in the vault."""

        def write() -> dict[str, bool]:
            return {"changed": self._store.set(name, value, sensitive=sensitive)}

        # Other users of a machine can read command-line arguments, so a secret is sent on stdin.
        arguments, stdin = ([name], value) if sensitive and value else ([name, value], "")
        changed = self._run(["set", *["--sensitive"] * sensitive], write, *arguments, stdin=stdin)["changed"]
        self._reload()
        return changed

    def delete(self, name: str) -> None:
        """Remove a variable."""
        self._run(["delete"], lambda: self._store.delete(name), name)
        self._reload()

    def _reload(self) -> None:
        if not isinstance(self._environment, str):
            self._environment.reload()

    def _run(self, command: list[str], local: Callable[[], Result], *arguments: str, stdin: str = "") -> Result:
        argv = ["variable", *command, "--json", "--", self._label, *arguments]
        return on_grid(self._label, "", argv, local, lambda line: None, stdin=stdin)


class Crons:
    """The application's cron jobs."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment

    def list(self) -> dict[str, Any]:
        """Return the cron jobs, the node that runs them, and whether they are paused."""
        return crons.list_crons(self._environment.description)

    def run(self, name: str, *, listener: Listener = ignore_event) -> int:
        """Run a cron now, and return its exit code."""
        return crons.run_cron(self._environment.description, name, lambda node, line: listener(Progressed(node, line)))

    def pause(self, seconds: float = 86400, *, stop: bool = False) -> dict[str, Any]:
        """Pause the cron jobs for ``seconds``. With ``stop``, also stop running jobs."""
        return crons.pause_crons(self._environment.description, run_owner(), seconds, stop=stop)

    def resume(self) -> bool:
        """Resume the crons, and return whether they were paused."""
        return crons.resume_crons(self._environment.description)


class LogReader:
    """One or more logs, filtered on the nodes.

    Args:
        names: Names from ``Environment.log_names``.
        node: Only this node.
        lines: The number of most recent lines per log and node. Default: 100, or 10,000 with ``since``.
        since: Only entries from these epoch seconds on, including those in rotated files.
        grep: Only entries that contain one of these literal texts, ignoring case.
    """

    def __init__(
        self,
        environment: Environment,
        names: Sequence[str] | str,
        *,
        node: str = "",
        lines: int | None = None,
        since: float | None = None,
        grep: Sequence[str] | str = (),
    ) -> None:
        self._environment, self._node = environment, node
        names, grep = ([value] if isinstance(value, str) else value for value in (names, grep))
        self._query = log_query(names, lines, since, grep)

    def read(self) -> Logs:
        """Return the lines of all nodes, merged by time."""
        return read_query(self._environment.description, self._query, self._node)

    def follow(
        self,
        on_line: Callable[[LogLine], None],
        *,
        on_error: Callable[[str, str], None] = lambda _node, _error: None,
        on_truncated: Callable[[str], None] = lambda _log: None,
    ) -> dict[str, str]:
        """Call ``on_line`` for each line until Ctrl-C, or until a callback raises. Return the errors by node.

        Args:
            on_error: Called with a node's name and an error, as soon as it occurs.
            on_truncated: Called with the name of a log that has more than ``lines`` lines since ``since``.
        """
        return follow_query(self._environment.description, self._query, self._node, on_line, on_error, on_truncated)


class Magento:
    """The encryption keys and base URLs of a Magento shop, which need updating after a migration from another host."""

    def __init__(self, environment: Environment, *, application: str = "") -> None:
        self._environment, self._application = environment, application

    def check_keys(self) -> EncryptionKeys:
        """Check whether the current encryption keys decrypt the settings in the database."""
        return magento.check_keys(connect_to_application(self._environment.description, application=self._application))

    def set_keys(self, keys: Sequence[str], *, force: bool = False) -> EncryptionKeys:
        """Set the encryption keys, given oldest first. Without ``force``, they must decrypt the database's settings."""
        result = magento.set_keys(self._environment.description, keys, application=self._application, force=force)
        self._environment.reload()
        return result

    def domains(self, changes: Sequence[str] = ()) -> list[BaseUrl]:
        """Apply the OLD=NEW host renames in ``changes``, and return the base URLs."""
        return magento.domains(
            connect_to_application(self._environment.description, application=self._application), changes
        )
