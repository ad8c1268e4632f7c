# SPDX-License-Identifier: GPL-3.0-or-later
"""Tunnels to an environment's services. A cluster's are read-only unless write access is requested."""

from __future__ import annotations

import base64
import json
import os
import shlex
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from io import BufferedIOBase
from typing import IO, Any
from urllib.parse import quote

from trivet.changes.deploy.database import Account, accounts_script, derive_password
from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.changes.sync.server import NodeMachine
from trivet.errors import InputError
from trivet.machines.app_access import read_only
from trivet.machines.app_access.application import connect_to_application
from trivet.machines.app_access.failure import remote_failure
from trivet.machines.app_access.relay import HOST, LocalPort, Route, connect_command, relay, sender
from trivet.machines.remote import NodeCommand, Nodes
from trivet.operations.grid_address import check_destination
from trivet.operations.integration import locate_environment
from trivet.release.runtime.access import REPLICA_SUFFIXES

PORTS = range(30000, 30200)
SEARCH_TYPES = ("opensearch", "elasticsearch")


@dataclass(frozen=True, slots=True)
class TunnelEndpoint:
    """The local end of a tunnel. ``url`` contains the credentials."""

    relationship: str
    url: str
    port: int
    read_only: bool


class _Services:
    """The services of an environment that this machine has access to."""

    def __init__(self, name: str, application: str, write: bool) -> None:
        self._environment = locate_environment(name)
        self._client = connect_to_application(self._environment, application=application)
        self._read_only = not write and self._client.node.door is None
        encoded = self._client.read(["printenv", "MAGENTO_CLOUD_RELATIONSHIPS"])
        self._services = {name: items[0] for name, items in json.loads(base64.b64decode(encoded)).items()}

    def describe(self) -> dict[str, dict[str, Any]]:
        """Return what a client needs for each relationship, and create the read-only database accounts."""
        logins, accounts = {}, {}
        for name, service in sorted(self._services.items()):
            login = {key: service.get(key) for key in ("scheme", "username", "password", "path")}
            if self._read_only:
                login |= {"username": None, "password": None}
                if service["scheme"] == "mysql":
                    account = accounts[service["path"]] = self._account(service["path"])
                    login |= {"username": account.user, "password": account.password}
            logins[name] = {**login, "read_only": self._read_only, "needs_write": self._needs_write(service)}
        if accounts:
            with Nodes(self._environment) as nodes:
                script = accounts_script(list(accounts.values()))
                NodeMachine(nodes, self._client.node).run(["mariadb", "--batch", "--delimiter=//"], stdin=script)
        return logins

    def _account(self, database: str) -> Account:
        key = self._environment.variables["trivet_secrets"]["application_key"]
        return Account(f"trivet_tunnel_{database}", derive_password(str(key), "", "tunnel", database), {database: "ro"})

    def _needs_write(self, service: Mapping[str, Any]) -> bool:
        """Return whether the service must be read-only but cannot be made so."""
        is_supported = service["scheme"] in ("mysql", "redis") or service["type"].startswith(SEARCH_TYPES)
        return self._read_only and not is_supported

    def route(self, name: str) -> Route:
        _check_relationship(name, {key: self._needs_write(item) for key, item in self._services.items()})
        service = self._services[name]
        if self._read_only and service["scheme"] == "mysql":
            # Keep long queries off the writer.
            service = self._services.get(f"{name}-slave", service)
        command = connect_command(self._client.node, service["host"], service["port"])
        if not self._read_only or service["scheme"] == "mysql":
            return Route(command)
        if service["scheme"] == "redis":
            login = read_only.redis_command(b"AUTH", service["password"].encode()) if service["password"] else b""
            return Route(command, read_only.forward_redis_reads, login)
        return Route(command, read_only.forward_search_reads)


class _ServicesOnGrid:
    """The services of a branch, reached with a push key. The grid machine checks the role for each connection."""

    def __init__(self, grid: str, name: str, application: str, write: bool) -> None:
        self._ssh = (*shlex.split(os.environ.get("GIT_SSH_COMMAND") or "ssh"), "-T", check_destination(grid))
        self._argv = ["tunnel", *["--write"] * write, *(["--application", application] if application else []), name]

    def describe(self) -> dict[str, dict[str, Any]]:
        with tempfile.TemporaryFile() as errors:
            with self.route().command.running(stdout=subprocess.PIPE, stderr=errors) as process:
                output = process.communicate()[0]
            if process.returncode != 0:
                raise remote_failure(self._ssh[-1], errors, process.returncode)
        return dict(json.loads(output)["relationships"])

    def route(self, *name: str) -> Route:
        return Route(NodeCommand((*self._ssh, shlex.join([*self._argv, *name]))))


def _check_relationship(name: str, needs_write: Mapping[str, bool]) -> None:
    if name not in needs_write:
        raise InputError(f"there is no relationship {name!r}; available: {', '.join(needs_write) or 'none'}")
    if needs_write[name]:
        raise InputError(f"{name} cannot be opened read-only", "add --write")


class Tunnel:
    """Local ports for an environment's services. As a context manager, it yields a ``TunnelEndpoint`` for each.

    Args:
        environment: ENV or PROJECT:BRANCH; with ``grid``, BRANCH or PROJECT:BRANCH.
        relationship: By default all, except replicas and those that cannot be opened read-only.
        write: Allow changes to a cluster. A branch environment always allows them.
        grid: An SSH destination, such as git@grid.example, to use a push key instead of an inventory.
        port: The local port of ``relationship``; by default the first free one from 30000.
    """

    def __init__(
        self,
        environment: str,
        relationship: str = "",
        *,
        write: bool = False,
        grid: str = "",
        port: int = 0,
        application: str = "",
        listener: Listener = ignore_event,
    ) -> None:
        if port and not (relationship and 0 < port < 2**16):
            raise InputError("--port needs a RELATIONSHIP, and a number from 1 to 65535", "trivet tunnel --help")
        self._services = (
            _ServicesOnGrid(grid, environment, application, write)
            if grid
            else _Services(environment, application, write)
        )
        self._relationship, self._ports, self._log = relationship, [port] if port else PORTS, log_to(listener)
        self._opened = ExitStack()

    def logins(self) -> dict[str, dict[str, Any]]:
        """Return the scheme, credentials and access mode of each relationship."""
        return self._services.describe()

    def relay(self, requests: BufferedIOBase, responses: IO[bytes]) -> None:
        """Relay one connection to ``relationship`` over two streams instead of a port, until it ends."""
        relay(self._services.route(self._relationship), requests, sender(responses))

    def __enter__(self) -> list[TunnelEndpoint]:
        logins = self.logins()
        with ExitStack() as stack:
            endpoints = [self._open(stack, name, logins[name]) for name in self._select(logins)]
            self._opened = stack.pop_all()
        return endpoints

    def __exit__(self, *_error: object) -> None:
        self._opened.close()

    def _select(self, logins: Mapping[str, Mapping[str, Any]]) -> list[str]:
        needs_write = {name: login["needs_write"] for name, login in logins.items()}
        if self._relationship:
            _check_relationship(self._relationship, needs_write)
            return [self._relationship]
        if skipped := [name for name in logins if needs_write[name]]:
            self._log(f"not opened without --write: {', '.join(skipped)}")
        if not (names := [name for name in logins if not (needs_write[name] or name.endswith(REPLICA_SUFFIXES))]):
            raise InputError("the application has no relationship to open", "trivet relationships ENV")
        return names

    def _open(self, stack: ExitStack, name: str, login: Mapping[str, Any]) -> TunnelEndpoint:
        port = LocalPort(self._services.route(name), self._ports, lambda text: self._log(f"{name}: {text}"))
        stack.callback(port.close)
        user, password = (quote(login[key] or "", safe="") for key in ("username", "password"))
        scheme = "http" if login["scheme"] == "solr" else login["scheme"]
        # A RabbitMQ virtual host is one segment, and usually named "/".
        path = quote(login["path"] or "", safe="" if scheme == "amqp" else "/")
        url = f"{scheme}://{f'{user}:{password}@' if password else ''}{HOST}:{port.number}/{path}"
        return TunnelEndpoint(name, url.removesuffix("/"), port.number, login["read_only"])
