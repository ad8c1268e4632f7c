# SPDX-License-Identifier: GPL-3.0-or-later
"""Access the shell, databases and mounts of the active release through one node."""

from __future__ import annotations

import fnmatch
import inspect
import posixpath
import tarfile
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import unpack
from trivet.machines.app_access.streams import (
    Sink,
    extract_archive,
    run_with_input,
    stream_input,
    stream_output,
)
from trivet.machines.remote import NodeCommand, Nodes, node_command
from trivet.model import Environment, Node
from trivet.node.services.application.shell import NO_RELEASE
from trivet.release.project.findings import did_you_mean
from trivet.text import read_lines

AGENT = "trivet-agent"
HOME = "/app"
SHELL = "bash"
BLOCK_BYTES = 1024 * 1024

NodeLineCallback = Callable[[str, str], None]
"""Called with a node's name and a line of its output."""


@dataclass(frozen=True, slots=True)
class DumpChoice:
    """The parts of a database to dump.

    Attributes:
        tables: Shell-style patterns of the tables to dump, such as ``sales_*``; all tables if empty.
        excluded: Patterns of the tables to skip.
        schema_only: Dump no rows.
        options: Extra options for ``mariadb-dump``.
    """

    tables: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()
    schema_only: bool = False
    options: tuple[str, ...] = ()

    def dump_arguments(self, client: ApplicationClient, relationship: str) -> tuple[list[str], list[str]]:
        """Return the options for ``mariadb-dump`` and the tables to limit it to. Each pattern must match a table."""
        options = [*self.options, *(["--no-data"] if self.schema_only else [])]
        if not (self.tables or self.excluded):
            return options, []
        known, database = client.tables(relationship), str(client.relationships[relationship]["path"])
        excluded = _match_tables(self.excluded, known, database)
        if self.tables:
            selected = [name for name in _match_tables(self.tables, known, database) if name not in excluded]
            if not selected:
                raise InputError("no table is left to dump: --exclude-table excludes every table selected by --table")
            return options, selected
        return [*options, *(f"--ignore-table={database}.{name}" for name in excluded)], []


def _match_tables(patterns: Sequence[str], known: Sequence[str], database: str) -> list[str]:
    tables: dict[str, None] = {}
    for pattern in patterns:
        matches = fnmatch.filter(known, pattern)
        if not matches:
            raise InputError(f"the database {database} has no table {pattern}{did_you_mean(pattern, known)}")
        tables |= dict.fromkeys(matches)
    return list(tables)


@dataclass(frozen=True, slots=True)
class ApplicationClient:
    """A client for the active release on one node.

    Attributes:
        application: The application's name; empty for the default application.
        mounts: Whether each mount is shared between nodes, by its path relative to the application root.
        relationships: Endpoints by relationship name, without passwords.
    """

    environment: Environment
    node: Node
    instance: str
    mounts: dict[str, bool]
    relationships: dict[str, dict[str, Any]]
    application: str = ""

    def to_dict(self) -> dict[str, Any]:
        return {
            "node": self.node.name,
            "instance": self.instance,
            "mounts": [{"path": path, "shared": shared} for path, shared in self.mounts.items()],
            "relationships": self.relationships,
        }

    def shell(self, argv: Sequence[str], *, terminal: bool) -> NodeCommand:
        """Build the command that runs ``argv`` in the application's environment, or opens a shell if it is empty."""
        return node_command(self.node, [*_agent_argv(self.application), "shell", "--", *argv], terminal=terminal)

    def client(self, relationship: str, argv: Sequence[str] = (), *, terminal: bool) -> NodeCommand:
        """Build the command that opens a database client."""
        return self._database_command("sql", relationship, argv, terminal=terminal)

    def query(self, relationship: str, statement: str) -> str:
        """Run a read-only SQL statement. Return one line per row, with tab-separated values."""
        argv = ["--batch", "--skip-column-names", f"--execute={statement}"]
        command = self._database_command("sql", self._read_only_relationship(relationship), argv, terminal=False)
        with stream_output(command, f"the database {relationship} of {self.node.name}") as stream:
            return stream.read().decode()

    def tables(self, relationship: str) -> tuple[str, ...]:
        """Return the names of a database's tables and views."""
        return tuple(self.query(relationship, "SHOW TABLES").split())

    def dump(
        self, relationship: str, target: Sink, on_progress: Callable[[int], None], choice: DumpChoice | None = None
    ) -> None:
        """Write a consistent SQL dump to ``target``, reading from a node other than the writer if possible.

        Args:
            on_progress: Called with the number of bytes received so far.
            choice: What to dump; everything by default.
        """
        argv, tables = (choice or DumpChoice()).dump_arguments(self, relationship)
        command = self._database_command(
            "dump", self._read_only_relationship(relationship), argv, terminal=False, tables=tables
        )
        with stream_output(command, f"the dump of {relationship} on {self.node.name}") as stream:
            total = 0
            while block := stream.read(BLOCK_BYTES):
                target.write(block)
                total += len(block)
                on_progress(total)

    def load(self, relationship: str, lines: Iterable[bytes], *, schema: str = "", user: str = "") -> None:
        """Execute SQL, such as a dump, as the application's database user.

        Args:
            lines: The SQL, in chunks of any size.
            schema: Use another database on the same server.
            user: Use another account that has the same password.

        Raises:
            RemoteError: A statement failed. The statements before it were executed.
        """
        command = self._database_command(
            "load", relationship, [f"--user={user}"] if user else [], terminal=False, schema=schema
        )
        run_with_input(command, lines, f"the database {relationship} of {self.node.name}")

    def _read_only_relationship(self, relationship: str) -> str:
        read_only = f"{relationship}-slave"
        return read_only if read_only in self.relationships else relationship

    def run(self, command: str, on_line: Callable[[str], None]) -> None:
        """Run a shell command in the application's environment, passing each line of output to ``on_line``."""
        argv = self.shell([SHELL, "-c", f"{command} 2>&1"], terminal=False)
        with stream_output(argv, f"`{command}` on {self.node.name}") as stream:
            for line in read_lines(stream):
                on_line(line)

    def read(self, argv: Sequence[str]) -> bytes:
        """Run a command in the application's environment and return its standard output."""
        with stream_output(self.shell(argv, terminal=False), f"`{' '.join(argv)}` on {self.node.name}") as stream:
            return stream.read()

    def run_with_input(self, argv: Sequence[str], content: bytes, description: str) -> None:
        """Run a command with ``content``, which may be secret, on stdin. Error messages start with ``description``."""
        run_with_input(self.shell(argv, terminal=False), [content], description)

    def copy_mount(
        self, path: str, to: ApplicationClient, exclude: Sequence[str], should_copy: Callable[[str], bool]
    ) -> int:
        """Copy a mount to another environment, overwriting files of the same name. Return the number of files.

        Args:
            exclude: ``tar`` patterns of the files to skip.
            should_copy: Called with the name of each file and directory.
        """
        source, target = self.mount_path(path), to.mount_path(path)
        file_count = 0
        with (
            _pack(self, source, exclude) as stream,
            _unpack(to, target) as pipe,
            tarfile.open(fileobj=stream, mode="r|") as source_archive,
            tarfile.open(fileobj=pipe, mode="w|", format=tarfile.PAX_FORMAT) as target_archive,
        ):
            for member in source_archive:
                if (member.isfile() or member.isdir()) and should_copy(member.name):
                    target_archive.addfile(member, source_archive.extractfile(member) if member.isfile() else None)
                    file_count += member.isfile()
        return file_count

    def download(self, mount: str, target: Path, exclude: Sequence[str], on_file: Callable[[str], None]) -> int:
        """Download a mount, overwriting local files of the same name. Return the number of files.

        Args:
            target: A directory, created if it is missing.
            exclude: ``tar`` patterns of the files to skip.
            on_file: Called with each file name.
        """
        path = self.mount_path(mount)
        target.mkdir(parents=True, exist_ok=True)
        with _pack(self, path, exclude) as stream:
            return extract_archive(stream, target, on_file)

    def upload(self, mount: str, source: Path, on_file: Callable[[str], None]) -> int:
        """Upload a directory's contents to a mount as the application's user. Return the number of files.

        Files of the same name are overwritten. ``on_file`` is called with each file name.
        """
        path = self.mount_path(mount)
        if not source.is_dir():
            raise InputError(f"{source} is not a directory")
        file_count = 0

        def counted(member: tarfile.TarInfo) -> tarfile.TarInfo:
            nonlocal file_count
            if member.isfile():
                file_count += 1
                on_file(member.name.removeprefix("./"))
            return member

        with _unpack(self, path) as pipe, tarfile.open(fileobj=pipe, mode="w|", format=tarfile.PAX_FORMAT) as archive:
            archive.add(source, arcname=".", filter=counted)
        return file_count

    def _database_command(
        self,
        client: str,
        relationship: str,
        argv: Sequence[str],
        *,
        terminal: bool,
        tables: Sequence[str] = (),
        schema: str = "",
    ) -> NodeCommand:
        databases = [name for name, item in self.relationships.items() if item["scheme"] == "mysql"]
        if relationship not in databases:
            raise InputError(
                f"{self.environment.name} has no database {relationship}; it has {', '.join(databases) or 'none'}"
            )
        options = [*(f"--table={name}" for name in tables), *([f"--schema={schema}"] if schema else [])]
        agent_argv = [*_agent_argv(self.application), "database", *options, client, relationship, "--", *argv]
        return node_command(self.node, agent_argv, terminal=terminal)

    def mount_path(self, name: str) -> str:
        """Return a mount's absolute path inside the application. Raise an InputError if there is no such mount."""
        path = _relative_mount_path(name)
        if path not in self.mounts:
            raise InputError(
                f"{self.environment.name} has no mount {name}; it has {', '.join(self.mounts) or 'none'}",
                f"trivet mount list {self.environment.label}",
            )
        return f"{HOME}/{path}"


def _agent_argv(application: str) -> list[str]:
    return [AGENT, "application", *(["--of", application] if application else [])]


def connect_to_application(
    environment: Environment, node: str = "", *, mount: str = "", application: str = ""
) -> ApplicationClient:
    """Connect to the active release.

    Args:
        node: A node name; by default the first reachable node.
        mount: The mount that will be accessed. If it is not shared between nodes, ``node`` is required.
        application: An application name; empty for the default application.
    """
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first_reachable_node(nodes)
        try:
            description = nodes.agent(chosen, *_agent_argv(application)[1:], "describe")
        except RemoteError as error:
            if NO_RELEASE not in error.message:
                raise
            raise RemoteError(f"{chosen.name}: {NO_RELEASE}", f"trivet deploy {environment.label} DIR") from error
    mounts = {item["path"].removeprefix(f"{HOME}/"): bool(item["shared"]) for item in description["mounts"]}
    client = ApplicationClient(
        environment, chosen, description["instance"], mounts, description["relationships"], application
    )
    if mount and not node and len(environment.machines) > 1 and mounts.get(_relative_mount_path(mount)) is False:
        names = ", ".join(item.name for item in environment.machines)
        raise InputError(f"the mount {mount} is local to each node: select one with --node ({names})")
    return client


def _pack(client: ApplicationClient, directory: str, exclude: Sequence[str]) -> AbstractContextManager[IO[bytes]]:
    """Open a tar stream of a directory. Files may change meanwhile: any other reader would see the same."""
    patterns = [f"--exclude={pattern}" for pattern in exclude]
    argv = ["tar", "--create", *patterns, "--warning=no-file-changed", "--directory", directory, "."]
    return stream_output(client.shell(argv, terminal=False), f"{directory} of {client.node.name}", success_codes=(0, 1))


def _unpack(client: ApplicationClient, directory: str) -> AbstractContextManager[IO[bytes]]:
    """Open a pipe that extracts a tar stream into a directory."""
    argv = ["/usr/bin/python3", "-I", "-c", inspect.getsource(unpack), directory]
    return stream_input(client.shell(argv, terminal=False), f"{directory} of {client.node.name}")


def _relative_mount_path(name: str) -> str:
    """Make a mount path relative to the application root: ``/app/app/etc`` becomes ``app/etc``."""
    return posixpath.normpath(name.strip()).removeprefix(f"{HOME}/").strip("/")


def login_command(environment: Environment, node: str, argv: Sequence[str], *, terminal: bool) -> NodeCommand:
    """Build the command that logs in to a node's machine; to the first reachable node if ``node`` is empty."""
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first_reachable_node(nodes)
    return node_command(chosen, argv, terminal=terminal)


def first_reachable_node(nodes: Nodes) -> Node:
    """Return the first reachable service node, or raise a RemoteError."""
    environment = nodes.environment
    results = nodes.run_on(environment.nodes, ["true"], timeout=15)
    for node, result in zip(environment.nodes, results, strict=True):
        if result.reached:
            return node
    raise RemoteError(
        f"no node of {environment.name} can be reached: {results[0].error}", f"trivet status {environment.label}"
    )
