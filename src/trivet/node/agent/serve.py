# SPDX-License-Identifier: GPL-3.0-or-later
"""``serve``: the daemon that responds to HAProxy's agent checks and runs the hold ports.

How HAProxy 2.6.12 treats the responses to an agent check:

- ``ready`` cancels any maintenance or drain state, so sending it at every check would undo a switchover.
- ``drain`` lasts until ``ready``; ``up`` does not end it.
- ``up 0%`` and ``up 100%`` set the weight. At weight 0 a server gets no new work, its sessions continue, and
  ``show stat`` still reports it as UP. Maintenance set through the runtime API is unaffected.
- Without a response the server keeps its weight, so a dead agent does not take its node out of service.

The agent therefore sends only the two weights. After a reload, HAProxy takes the weight from its state file, then from
the next check. Checks run every two seconds, because 24 servers on three proxies query every agent: at half a second,
HAProxy and the agent would each use about 3 % of a core on every node.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import logging
from collections.abc import Awaitable, Iterable
from pathlib import Path

from trivet.node.agent.check_port import CheckPort, create_listener
from trivet.node.agent.drain import SERVICES
from trivet.node.agent.lease import is_vote_taken
from trivet.node.agent.systemd import notify, watchdog_seconds
from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DRAIN_DIRECTORY, LEASE_FILE, NodeConfig
from trivet.node.services.proxy.haproxy import (
    ACTIVE_RESPONSE,
    CHECK_PORT,
    DRAINED_RESPONSE,
    HELD_BY_RUN,
    HOLD_LIMITS,
    HOLD_PORTS,
    STICKY_BACKEND,
    SWITCHOVER_BACKEND,
    parse_entry,
    parse_stat,
    real_servers,
    stat_command,
)
from trivet.node.services.proxy.hold import AsyncRuntime, HoldPort
from trivet.node.services.proxy.old_sessions import close_lost_sessions
from trivet.node.specs.registry import SPECS

EXPIRY_INTERVAL_SECONDS = 2.0
"""How often to check for expired flags and holds. A hold can exceed its limit by this much."""
PEER_SECONDS = 0.5
OLD_SESSIONS_INTERVAL_SECONDS = 0.5
"""How often to check sessions from before a reload. Equal to HAProxy's check interval for the writer."""

log = logging.getLogger(__name__)


def check_response(service: str, flags: FlagFiles) -> str:
    drained = service in SERVICES and flags.get(service) is not None
    return DRAINED_RESPONSE if drained else ACTIVE_RESPONSE


class Responder:
    def __init__(self, flags: FlagFiles, runtime: AsyncRuntime, ports: Iterable[HoldPort]) -> None:
        self._flags = flags
        self._runtime = runtime
        self._ports = list(ports)

    def reply(self, request: str) -> str | Awaitable[str]:
        """Handle ``writer`` and ``held``, which agents and commands send. Any other request is a service name."""
        if request == "writer":
            return self._writer()
        if request == "held":
            return json.dumps({port.backend: port.counts for port in self._ports})
        return check_response(request, self._flags)

    async def _writer(self) -> str:
        try:
            table = await self._runtime.ask(f"show table {STICKY_BACKEND}")
            stat = await self._runtime.ask(stat_command(STICKY_BACKEND))
            return json.dumps({"writer": parse_entry(table, real_servers(parse_stat(stat), STICKY_BACKEND)) or ""})
        except AgentError:
            return json.dumps({"writer": None})


async def query_writer(address: str) -> str | None:
    """Return the writer that another node uses: a name, "" if it has none yet, or None without a response."""
    try:
        async with asyncio.timeout(PEER_SECONDS):
            reader, writer = await asyncio.open_connection(address, CHECK_PORT, limit=4096)
            try:
                writer.write(b"writer\n")
                name = json.loads(await reader.readline())["writer"]
                return name if isinstance(name, str) else None
            finally:
                writer.close()
    except (OSError, TimeoutError, ValueError, KeyError, TypeError):
        return None


class ExpiryWatcher:
    """Removes expired drain flags and releases overdue holds, which must not last a minute.

    Other expired flags are cleared by ``flags expire``, which has more privileges and may block.
    """

    def __init__(self, flags: FlagFiles, runtime: AsyncRuntime, lease: Path = LEASE_FILE) -> None:
        self._flags = flags
        self._runtime = runtime
        self._lease = lease

    async def keep(self) -> None:
        while True:
            for service in self._flags.remove_expired():
                log.warning("removed the expired drain flag of %s", service)
            with contextlib.suppress(AgentError):
                await self._end_overdue_holds()
            await asyncio.sleep(EXPIRY_INTERVAL_SECONDS)

    async def _end_overdue_holds(self) -> None:
        for switch in parse_stat(await self._runtime.ask(stat_command(SWITCHOVER_BACKEND))):
            limit = HOLD_LIMITS[switch.name]
            if not switch.up and switch.unchanged_seconds >= limit and not self._is_held_by_run(switch.name):
                log.warning("releasing %s: held for at least %.0f s", switch.name, limit)
                await self._runtime.tell(f"set server {SWITCHOVER_BACKEND}/{switch.name} state ready")

    def _is_held_by_run(self, backend: str) -> bool:
        """Return whether a live run holds the backend. A deploy hook may take longer than any hold limit."""
        return backend in HELD_BY_RUN and is_vote_taken(self._lease)


async def watch_old_sessions() -> None:
    """Keep closing sessions from before an HAProxy reload whose server is no longer usable."""
    while True:
        with contextlib.suppress(AgentError):
            for server in await asyncio.to_thread(close_lost_sessions):
                log.warning("%s is no longer used: closed a session from before a reload", server)
        await asyncio.sleep(OLD_SESSIONS_INTERVAL_SECONDS)


async def watchdog() -> None:
    """Send keep-alive notifications to systemd's watchdog while the event loop runs."""
    while seconds := watchdog_seconds():
        notify("WATCHDOG=1")
        await asyncio.sleep(seconds)


async def serve(config: NodeConfig) -> None:
    """Run until a task fails. systemd then restarts the agent."""
    flags, runtime = FlagFiles(DRAIN_DIRECTORY), AsyncRuntime()
    others = [member.address for member in config.members if member.address != config.address]

    async def ask_peers() -> list[str | None]:
        return list(await asyncio.gather(*map(query_writer, others)))

    backends = {backend.name for spec in config.terms.present(SPECS) for backend in spec.backends}
    ports = [HoldPort(backend, port, runtime, ask_peers) for backend, port in HOLD_PORTS.items() if backend in backends]
    responder = Responder(flags, runtime, ports)
    async with contextlib.AsyncExitStack() as stack:
        for address in (config.address, "127.0.0.1"):
            stack.callback(CheckPort(create_listener(address), responder.reply).close)
        group = await stack.enter_async_context(asyncio.TaskGroup())
        for port in ports:
            group.create_task(port.serve())
        group.create_task(ExpiryWatcher(flags, runtime).keep())
        group.create_task(watch_old_sessions())
        group.create_task(watchdog())
        notify("READY=1")


def add_commands(subparsers: Subparsers) -> None:
    add_command(subparsers, "serve", run_serve, "serve agent checks and hold ports (daemon)")


def run_serve(_args: argparse.Namespace, config: Config) -> Response:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    asyncio.run(serve(NodeConfig.from_mapping(config)))
    return {}
