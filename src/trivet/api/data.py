# SPDX-License-Identifier: GPL-3.0-or-later
"""The database and the mounts of the active release."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path
from typing import IO

from trivet.api.environment import Environment
from trivet.changes.load.previous import Previous
from trivet.changes.run.events import Listener, Transferred, ignore_event, log_to
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import ApplicationClient, DumpChoice, connect_to_application
from trivet.operations import dump
from trivet.operations.application import run
from trivet.operations.load import Load, LoadResult, PreviousDatabase, load_warnings, seekable
from trivet.operations.upload import UploadResult, upload


class Database:
    """A database of the application, accessed with the application's own database account.

    Args:
        relationship: The relationship's name in the application's configuration.
        node: The node to connect through; by default, the first that responds.
        application: The application's name; required if the project has several.
    """

    def __init__(
        self, environment: Environment, relationship: str = "database", *, node: str = "", application: str = ""
    ) -> None:
        self._environment, self._relationship = environment, relationship
        self._node, self._application = node, application

    @cached_property
    def _client(self) -> ApplicationClient:
        return connect_to_application(self._environment.description, self._node, application=self._application)

    @property
    def name(self) -> str:
        """The database's name on the MariaDB server."""
        return Load(self._client, self._relationship, "").database

    def query(self, sql: str) -> str:
        """Run SQL on the writer node. Return one line for each row, with tabs between the values."""
        options = ["--batch", "--skip-column-names", f"--execute={sql}"]
        result = run(self._client.client(self._relationship, options, terminal=False))
        if result.returncode != 0:
            raise RemoteError(f"the query failed on {self._client.node.name}: {result.stderr.strip()}")
        return result.stdout

    def exec_client(self, sql: str = "", *, terminal: bool = False) -> None:
        """Replace the current process with the database's command-line client."""
        self._client.client(self._relationship, ["--execute", sql] if sql else [], terminal=terminal).replace_process()

    def dump(
        self,
        target: str | os.PathLike[str] | IO[bytes],
        *,
        tables: Sequence[str] = (),
        exclude_tables: Sequence[str] = (),
        schema_only: bool = False,
        compress: bool = False,
        listener: Listener = ignore_event,
    ) -> None:
        """Write a consistent snapshot as SQL, to a new file or a stream. A file named *.gz is compressed."""
        choice = DumpChoice(tuple(tables), tuple(exclude_tables), schema_only)
        with dump.open_target(
            Path(target) if isinstance(target, str | os.PathLike) else target, compress=compress
        ) as out:
            self._client.dump(self._relationship, out, lambda count: listener(Transferred("dump", count)), choice)

    def load(
        self,
        source: str | os.PathLike[str] | IO[bytes],
        *,
        replace: bool = False,
        partial: bool = False,
        approve: Callable[[list[str]], object] = lambda warnings: None,
        listener: Listener = ignore_event,
    ) -> LoadResult:
        """Load a dump into a temporary database, verify it, and replace the live tables.

        Args:
            source: A file or stream of SQL, optionally compressed with gzip or zstd.
            replace: Also drop the tables that are not in the dump.
            partial: Accept a truncated dump.
            approve: Called with the warnings before anything changes. Raise an exception to cancel.
        """
        stream: IO[bytes]
        with ExitStack() as stack:
            if isinstance(source, str | os.PathLike):
                if not Path(source).is_file():
                    raise InputError(f"{source} is not a file")
                name, stream, is_checked = str(source), stack.enter_context(Path(source).open("rb")), True
            else:
                name, is_checked = "standard input", not replace
                stream = stack.enter_context(seekable(source)) if is_checked else source
            load = Load(self._client, self._relationship, name, replace, partial, log_to(listener))
            plans = load.examine(stream, lambda count: listener(Transferred("check", count))) if is_checked else None
            approve([line for plan in plans or () for line in load_warnings(plan)])
            return load.run(stream, lambda count: listener(Transferred("load", count)), plans)

    def previous(self) -> Previous | None:
        """Describe the tables that the last ``load`` replaced."""
        return PreviousDatabase(self._client, self._relationship).find()

    def restore_previous(self) -> None:
        """Restore the tables that the last ``load`` replaced. A second call undoes the first."""
        PreviousDatabase(self._client, self._relationship).restore()

    def remove_previous(self) -> None:
        """Drop the tables that the last ``load`` replaced."""
        PreviousDatabase(self._client, self._relationship).remove()


class Mounts:
    """The application's writable directories. See ``Database`` for the arguments ``node`` and ``application``."""

    def __init__(self, environment: Environment, *, node: str = "", application: str = "") -> None:
        self._environment, self._node, self._application = environment, node, application

    def _client(self, mount: str = "") -> ApplicationClient:
        return connect_to_application(
            self._environment.description, self._node, mount=mount, application=self._application
        )

    def list(self) -> dict[str, bool]:
        """Map each mount's path to whether all nodes share it."""
        return self._client().mounts

    def download(
        self,
        mount: str,
        target: str | os.PathLike[str],
        *,
        exclude: Sequence[str] = (),
        listener: Listener = ignore_event,
    ) -> int:
        """Copy a mount's files to a local directory, and return the file count. Removes nothing."""
        return self._client(mount).download(mount, Path(target), exclude, log_to(listener))

    def upload(
        self,
        mount: str,
        source: str | os.PathLike[str],
        *,
        exclude: Sequence[str] = (),
        listener: Listener = ignore_event,
    ) -> UploadResult:
        """Copy the new and changed files of a local directory into a mount. Removes nothing."""
        return upload(self._client(mount), mount, Path(source), exclude, log_to(listener))
