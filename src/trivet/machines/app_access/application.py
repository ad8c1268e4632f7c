# SPDX-License-Identifier: GPL-3.0-or-later
"""Access the shell, databases and mounts of the active release through one node."""

from __future__ import annotations

import fnmatch
import inspect
import posixpath
import subprocess
import tarfile
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import unpack
from trivet.machines.app_access.streams import ErrorOutput, Sink, copy, fed, output_of, unpacked
from trivet.machines.remote import NodeCommand, Nodes, node_command
from trivet.model import Environment, Node
from trivet.node.services.application.shell import NO_RELEASE
from trivet.release.project.findings import near
from trivet.text import lines_of

AGENT = "trivet-agent"
HOME = "/app"
SHELL = "bash"

Tell = Callable[[str, str], None]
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

    def words(self, inside: ApplicationClient, relationship: str) -> tuple[list[str], list[str]]:
        """Return the options for ``mariadb-dump`` and the tables to limit it to. Each pattern must match a table."""
        options = [*self.options, *(["--no-data"] if self.schema_only else [])]
        if not (self.tables or self.excluded):
            return options, []
        known, database = inside.tables(relationship), str(inside.relationships[relationship]["path"])
        excluded = _fitting(self.excluded, known, database)
        if self.tables:
            selected = [name for name in _fitting(self.tables, known, database) if name not in excluded]
            if not selected:
                raise InputError("no table is left to dump: --exclude-table excludes every table selected by --table")
            return options, selected
        return [*options, *(f"--ignore-table={database}.{name}" for name in excluded)], []


def _fitting(patterns: Sequence[str], known: Sequence[str], database: str) -> list[str]:
    tables: dict[str, None] = {}
    for pattern in patterns:
        matches = fnmatch.filter(known, pattern)
        if not matches:
            raise InputError(f"the database {database} has no table {pattern}{near(pattern, known)}")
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

    def shell(self, words: Sequence[str], *, terminal: bool) -> NodeCommand:
        """Build the command that runs ``argv`` in the application's environment, or opens a shell if it is empty."""
        return node_command(self.node, [*_agent(self.application), "shell", "--", *words], terminal=terminal)

    def client(self, relationship: str, words: Sequence[str] = (), *, terminal: bool) -> NodeCommand:
        """Build the command that opens a database client."""
        return self._database("sql", relationship, words, terminal=terminal)

    def ask(self, relationship: str, question: str) -> str:
        """Run a read-only SQL statement. Return one line per row, with tab-separated values."""
        argv = ["--batch", "--skip-column-names", f"--execute={question}"]
        command = self._database("sql", self._reader(relationship), argv, terminal=False)
        with output_of(command, f"the database {relationship} of {self.node.name}") as stream:
            return stream.read().decode()

    def tables(self, relationship: str) -> tuple[str, ...]:
        """Return the names of a database's tables and views."""
        return tuple(self.ask(relationship, "SHOW TABLES").split())

    def dump(
        self, relationship: str, target: Sink, tell: Callable[[int], None], choice: DumpChoice | None = None
    ) -> None:
        """Write a consistent SQL dump to ``target``, reading from a node other than the writer if possible.

        Args:
            on_progress: Called with the number of bytes received so far.
            choice: What to dump; everything by default.
        """
        choice = choice or DumpChoice()
        argv, tables = choice.words(self, relationship)
        command = self._database("dump", self._reader(relationship), argv, terminal=False, only=tables)
        with output_of(command, f"the dump of {relationship} on {self.node.name}") as stream:
            copy(stream, target, tell)

    def load(self, relationship: str, lines: Iterable[bytes], *, schema: str = "", user: str = "") -> None:
        """Execute SQL, such as a dump, as the application's database user.

        Args:
            lines: The SQL, in chunks of any size.
            schema: Use another database on the same server.
            user: Use another account that has the same password.

        Raises:
            RemoteError: A statement failed. The statements before it were executed.
        """
        command = self._database(
            "load", relationship, [f"--user={user}"] if user else [], terminal=False, schema=schema
        )
        fed(command, lines, f"the database {relationship} of {self.node.name}")

    def _reader(self, relationship: str) -> str:
        """Return the read-only counterpart of a relationship if there is one, else the relationship itself."""
        read_only = f"{relationship}-slave"
        return read_only if read_only in self.relationships else relationship

    def run(self, command: str, say: Callable[[str], None]) -> None:
        """Run a shell command in the application's environment, passing each line of output to ``on_line``."""
        argv = self.shell([SHELL, "-c", f"{command} 2>&1"], terminal=False)
        with output_of(argv, f"`{command}` on {self.node.name}") as stream:
            for line in lines_of(stream):
                say(line)

    def read(self, words: Sequence[str]) -> bytes:
        """Run a command in the application's environment and return its standard output."""
        with output_of(self.shell(words, terminal=False), f"`{' '.join(words)}` on {self.node.name}") as stream:
            return stream.read()

    def feed(self, words: Sequence[str], content: bytes, what: str) -> None:
        """Run a command with ``content``, which may be secret, on stdin. Error messages start with ``description``."""
        fed(self.shell(words, terminal=False), [content], what)

    def copy_mount(
        self, path: str, to: ApplicationClient, exclude: Sequence[str], wanted: Callable[[str], bool]
    ) -> int:
        """Copy a mount to another environment, overwriting files of the same name. Return the number of files.

        Args:
            exclude: ``tar`` patterns of the files to skip.
            should_copy: Called with the name of each file and directory.
        """
        source, target = self.need_mount(path), to.need_mount(path)
        patterns = [f"--exclude={pattern}" for pattern in exclude]
        pack_command = self.shell(
            ["tar", "--create", *patterns, "--warning=no-file-changed", "--directory", source, "."], terminal=False
        )
        unpack_command = to.shell(_unpacking(target), terminal=False)
        file_count = 0
        with (
            ErrorOutput() as stderr,
            output_of(pack_command, f"{source} of {self.node.name}", ended_well=(0, 1)) as stream,
        ):
            with unpack_command.running(stdin=subprocess.PIPE, stderr=stderr.stream) as process:
                assert process.stdin is not None
                with (
                    suppress(BrokenPipeError),
                    tarfile.open(fileobj=stream, mode="r|") as source_archive,
                    tarfile.open(fileobj=process.stdin, mode="w|", format=tarfile.PAX_FORMAT) as target_archive,
                ):
                    for member in source_archive:
                        if (member.isfile() or member.isdir()) and wanted(member.name):
                            target_archive.addfile(
                                member, source_archive.extractfile(member) if member.isfile() else None
                            )
                            file_count += member.isfile()
                with suppress(BrokenPipeError):
                    process.stdin.close()
            stderr.need(process.returncode, f"{target} of {to.node.name}")
        return file_count

    def download(self, mount: str, target: Path, exclude: Sequence[str], tell: Callable[[str], None]) -> int:
        """Download a mount, overwriting local files of the same name. Return the number of files.

        Args:
            target: A directory, created if it is missing.
            exclude: ``tar`` patterns of the files to skip.
            on_file: Called with each file name.
        """
        path = self.need_mount(mount)
        patterns = [f"--exclude={pattern}" for pattern in exclude]
        # Files that change during the download are accepted: any other reader of the mount would see the same.
        argv = ["tar", "--create", *patterns, "--warning=no-file-changed", "--directory", path, "."]
        target.mkdir(parents=True, exist_ok=True)
        with output_of(self.shell(argv, terminal=False), f"{path} of {self.node.name}", ended_well=(0, 1)) as stream:
            return unpacked(stream, target, tell)

    def upload(self, mount: str, source: Path, tell: Callable[[str], None]) -> int:
        """Upload a directory's contents to a mount as the application's user. Return the number of files.

        Files of the same name are overwritten. ``on_file`` is called with each file name.
        """
        path = self.need_mount(mount)
        if not source.is_dir():
            raise InputError(f"{source} is not a directory")
        argv = _unpacking(path)
        file_count = 0

        def counted(member: tarfile.TarInfo) -> tarfile.TarInfo:
            nonlocal file_count
            if member.isfile():
                file_count += 1
                tell(member.name.removeprefix("./"))
            return member

        command = self.shell(argv, terminal=False)
        with ErrorOutput() as stderr:
            with command.running(stdin=subprocess.PIPE, stderr=stderr.stream) as process:
                assert process.stdin is not None
                # If the command exits early, its stderr gives the reason.
                with (
                    suppress(BrokenPipeError),
                    tarfile.open(fileobj=process.stdin, mode="w|", format=tarfile.PAX_FORMAT) as archive,
                ):
                    archive.add(source, arcname=".", filter=counted)
                with suppress(BrokenPipeError):
                    process.stdin.close()
            stderr.need(process.returncode, f"{path} of {self.node.name}")
        return file_count

    def _database(
        self,
        client: str,
        relationship: str,
        words: Sequence[str],
        *,
        terminal: bool,
        only: Sequence[str] = (),
        schema: str = "",
    ) -> NodeCommand:
        databases = [name for name, item in self.relationships.items() if item["scheme"] == "mysql"]
        if relationship not in databases:
            raise InputError(
                f"{self.environment.name} has no database {relationship}; it has {', '.join(databases) or 'none'}"
            )
        options = [*(f"--table={name}" for name in only), *([f"--schema={schema}"] if schema else [])]
        agent_argv = [*_agent(self.application), "database", *options, client, relationship, "--", *words]
        return node_command(self.node, agent_argv, terminal=terminal)

    def need_mount(self, name: str) -> str:
        """Return a mount's absolute path inside the application. Raise an InputError if there is no such mount."""
        path = _within(name)
        if path not in self.mounts:
            raise InputError(
                f"{self.environment.name} has no mount {name}; it has {', '.join(self.mounts) or 'none'}",
                f"trivet mount list {self.environment.label}",
            )
        return f"{HOME}/{path}"


def _agent(application: str) -> list[str]:
    return [AGENT, "application", *(["--of", application] if application else [])]


def enter(environment: Environment, node: str = "", *, mount: str = "", application: str = "") -> ApplicationClient:
    """Connect to the active release.

    Args:
        node: A node name; by default the first reachable node.
        mount: The mount that will be accessed. If it is not shared between nodes, ``node`` is required.
        application: An application name; empty for the default application.
    """
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first(nodes)
        try:
            description = nodes.agent(chosen, *_agent(application)[1:], "describe")
        except RemoteError as error:
            if NO_RELEASE not in error.message:
                raise
            raise RemoteError(f"{chosen.name}: {NO_RELEASE}", f"trivet deploy {environment.label} DIR") from error
    mounts = {item["path"].removeprefix(f"{HOME}/"): bool(item["shared"]) for item in description["mounts"]}
    client = ApplicationClient(
        environment, chosen, description["instance"], mounts, description["relationships"], application
    )
    if mount and not node and len(environment.machines) > 1 and mounts.get(_within(mount)) is False:
        names = ", ".join(item.name for item in environment.machines)
        raise InputError(f"the mount {mount} is local to each node: select one with --node ({names})")
    return client


def _unpacking(folder: str) -> list[str]:
    return ["/usr/bin/python3", "-I", "-c", inspect.getsource(unpack), folder]


def _within(name: str) -> str:
    """Make a mount path relative to the application root: ``/app/app/etc`` becomes ``app/etc``."""
    return posixpath.normpath(name.strip()).removeprefix(f"{HOME}/").strip("/")


def login(environment: Environment, node: str, words: Sequence[str], *, terminal: bool) -> NodeCommand:
    """Build the command that logs in to a node's machine; to the first reachable node if ``node`` is empty."""
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first(nodes)
    return node_command(chosen, words, terminal=terminal)


def first(nodes: Nodes) -> Node:
    """Return the first reachable service node, or raise a RemoteError."""
    environment = nodes.environment
    results = nodes.run_on(environment.nodes, ["true"], timeout=15)
    for node, result in zip(environment.nodes, results, strict=True):
        if result.reached:
            return node
    raise RemoteError(
        f"no node of {environment.name} can be reached: {results[0].error}", f"trivet status {environment.label}"
    )
