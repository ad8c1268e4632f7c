# SPDX-License-Identifier: GPL-3.0-or-later
"""``proxy …``: hold and release a backend's connections, and show the state of this node's HAProxy.

A hold does not change the servers' states. In HAProxy 2.6.12, maintenance closes active sessions
(``on-marked-down shutdown-sessions``) and stops health checks, and a drained server still gets sticky connections.
Instead, each backend that can be held has a switch: a server with its name in the backend ``handover``. While the
switch is in maintenance, ``use-server hold`` sends new connections to the hold port. Active sessions finish normally,
and health checks continue, so HAProxy knows the new primary when the hold is released.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import socket
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.services.proxy.facts import HOLD_SERVER
from trivet.node.services.proxy.half_closed import end_half_closed
from trivet.node.services.proxy.haproxy import (
    BACKEND_SERVICES,
    CHECK_PORT,
    DRAINED_RESPONSE,
    HOLD_PORTS,
    RESPONSE_TIMEOUT_SECONDS,
    STICKY_BACKEND,
    SWITCHOVER_BACKEND,
    Runtime,
    Server,
    entry_commands,
    list_old_workers,
)
from trivet.node.services.redis.roles import SWITCHOVER_ORDER
from trivet.node.specs import gateway
from trivet.node.specs.registry import BACKENDS

CONFIGURATION = gateway.HAPROXY_FILE.default
STATE_FILE = gateway.HAPROXY_STATE_FILE.default
"""Read by HAProxy when it reloads (``server-state-file``)."""
UNCHANGED_FIELDS = {"srv_check_port": "0", "srv_check_addr": "-", "srv_agent_addr": "-", "srv_agent_port": "0"}
"""Values that mark fields of the saved state as unchanged at run time."""
DOWN_FIELDS = {"srv_op_state": "0", "srv_admin_state": "0", "srv_check_result": "2", "srv_check_health": "0"}
"""The saved state of a server that has failed its checks."""
PRIMARY_BACKENDS = tuple(f"redis_{instance}_primary" for instance in SWITCHOVER_ORDER)
SETTLE_SECONDS = 5.0
"""How long a release waits for HAProxy to see exactly one primary."""
POLL_SECONDS = 0.025
WAIT_POLL_SECONDS = 0.1


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "proxy", "control this node's HAProxy")
    hold = add_command(commands, "hold", run_hold, "hold new connections; active ones continue")
    hold.add_argument("backend", choices=tuple(HOLD_PORTS))
    add_seconds(hold, "--wait", "time to wait for active connections to end", default=0.0)
    release = add_command(commands, "release", run_release, "release the held connections")
    release.add_argument("backend", choices=tuple(HOLD_PORTS))
    for option, help_text in (
        ("--ready", "servers to use, in a backend with a single primary"),
        ("--maint", "servers to put into maintenance"),
    ):
        release.add_argument(option, default=(), type=_names, metavar="NODE,NODE", help=help_text)
    sessions = add_command(commands, "sessions", run_sessions, "show the sessions per backend and server")
    sessions.add_argument("backend", nargs="?")
    wait = add_command(commands, "wait", run_wait, "wait until a server is in use, or is unused and idle")
    wait.add_argument("server", metavar="NODE")
    condition = wait.add_mutually_exclusive_group(required=True)
    for option, help_text in (
        ("--used-in", "wait until it is up in these backends"),
        ("--idle-in", "wait until it is unused, with no session in these backends"),
    ):
        condition.add_argument(option, type=_names, metavar="BACKEND,BACKEND", help=help_text)
    add_seconds(wait, "--timeout")
    add_command(commands, "states", run_states, "show the servers, holds and the writer")
    add_command(commands, "save", run_save, "save the server states for a reload")


def _names(text: str) -> tuple[str, ...]:
    return tuple(filter(None, text.split(",")))


def run_hold(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Hold a backend. Idempotent. The agent releases a hold that exceeds its limit."""
    runtime = Runtime()
    runtime.tell(f"set server {SWITCHOVER_BACKEND}/{args.backend} state maint")
    deadline = time.monotonic() + args.wait
    while (remaining := in_flight(runtime, args.backend)) and time.monotonic() < deadline:
        for worker in (runtime, *list_old_workers()):
            end_half_closed(worker, worker.servers(args.backend))
        time.sleep(POLL_SECONDS)
    return {"backend": args.backend, "held": True, "in_flight": remaining.total(), "by_server": dict(remaining)}


def in_flight(runtime: Runtime, backend: str) -> Counter[str]:
    """Count a backend's active connections by server: in HAProxy, in its old workers, and through the hold port."""
    sessions: Counter[str] = Counter()
    for worker in (runtime, *list_old_workers()):
        sessions.update({item.name: item.sessions for item in worker.servers(backend)})
    held = query_local_agent("held") or {}
    return sessions + Counter(held.get(backend, {}).get("spliced", {}))


def run_release(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return release(Runtime(), args.backend, args.ready, args.maint)


def release(runtime: Runtime, backend: str, ready: Sequence[str], maint: Sequence[str]) -> dict[str, Any]:
    """Release the hold of a backend. Idempotent.

    Args:
        ready: The servers to use. Sticky connections move to the first one that is up, unless they already stick to
            one of them.
        maint: The servers to put into maintenance, which closes their remaining sessions.

    Raises:
        AgentError: The server lists are invalid, or HAProxy rejected a command.
    """
    if BACKENDS[backend].any_server:
        runtime.tell(f"set server {SWITCHOVER_BACKEND}/{backend} state ready")
        return {"backend": backend, "held": False, "settled": True, "writer": None}
    names = {item.name for item in runtime.servers(backend)}
    if unknown := {*ready, *maint} - names:
        raise AgentError(f"{backend} has no server {', '.join(sorted(unknown))}")
    if not ready or {*ready} & {*maint}:
        raise AgentError("--ready must name at least one server, and none that is also in --maint")
    for name in maint:
        runtime.tell(f"set server {backend}/{name} state maint")
    for name in ready:
        runtime.tell(f"set server {backend}/{name} state ready")
    if backend != STICKY_BACKEND and len(ready) == 1:
        _set_primary(runtime, backend, ready[0], names)
    settled = wait_for_primary(lambda: runtime.servers(backend), backend, ready)
    if backend == STICKY_BACKEND:
        move_entry(runtime, ready)
    runtime.tell(f"set server {SWITCHOVER_BACKEND}/{backend} state ready")
    writer = runtime.writer(runtime.stat(STICKY_BACKEND))
    return {"backend": backend, "held": False, "settled": settled, "writer": writer}


def _set_primary(runtime: Runtime, backend: str, primary: str, names: set[str]) -> None:
    """Set the primary in HAProxy without waiting a second for its checks. The checks still correct a wrong value.

    Mark the others down first: with no primary, connections are held, but with two, writes could be lost.
    """
    for name in sorted(names - {primary}):
        runtime.tell(f"set server {backend}/{name} health down")
    runtime.tell(f"set server {backend}/{primary} health up")


def wait_for_primary(
    list_servers: Callable[[], list[Server]], backend: str, ready: Sequence[str], seconds: float = SETTLE_SECONDS
) -> bool:
    """Wait until a ready server is up and, in a single-primary backend, no other is. Return false on timeout."""
    for _ in attempts(seconds, POLL_SECONDS):
        up = {item.name for item in list_servers() if item.up}
        if up & {*ready} and (backend == STICKY_BACKEND or len(up) == 1):
            return True
    return False


def move_entry(runtime: Runtime, ready: Sequence[str]) -> None:
    """Point the stick table at a ready server, unless it already points at one."""
    servers = runtime.servers(STICKY_BACKEND)
    entry = runtime.writer(servers)
    up = {item.name: item for item in servers if item.up}
    if entry in ready and entry in up:
        return
    if chosen := next((up[name] for name in ready if name in up), None):
        for command in entry_commands(chosen):
            runtime.tell(command)


def run_sessions(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """List HAProxy's sessions and the hold ports' connections. HAProxy counts the latter under the server ``hold``."""
    sessions: dict[str, dict[str, int]] = {}
    for item in Runtime().stat(args.backend or "-1"):
        if item.backend != SWITCHOVER_BACKEND:
            sessions.setdefault(item.backend, {})[item.name] = item.sessions
    held = query_local_agent("held") or {}
    return {"sessions": sessions, "held": {name: held[name] for name in held if name in sessions}}


def run_wait(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Wait until a server is in use or idle. With ``--idle-in``, apply its drain flag immediately.

    The wait runs on the node, because each remote poll would cost 0.1 s of CPU on every node.
    """
    runtime = Runtime()
    deadline = time.monotonic() + args.timeout
    if args.idle_in:
        _apply_drain(runtime, args.server)
    while True:
        servers = _servers_named(runtime, args.server)
        reason = (
            unused_reason(servers, _existing_backends(runtime, args.used_in))
            if args.used_in
            else not_idle_reason(servers, args.idle_in)
        )
        if args.idle_in:
            old_workers = [(worker, _servers_named(worker, args.server)) for worker in list_old_workers()]
            reason = reason or _describe_sessions(
                [item for _worker, worker_servers in old_workers for item in worker_servers], args.idle_in
            )
        if not reason or time.monotonic() >= deadline:
            return {"done": not reason, "why": reason}
        if args.idle_in:
            for worker, worker_servers in ((runtime, servers), *old_workers):
                end_half_closed(worker, [item for item in worker_servers if item.backend in args.idle_in])
        time.sleep(WAIT_POLL_SECONDS)


def _existing_backends(runtime: Runtime, backends: Sequence[str]) -> list[str]:
    """Filter the backends to those that this HAProxy has. A web node's has no public backends."""
    known = {item.backend for item in runtime.stat()}
    return [name for name in backends if name in known]


def _servers_named(worker: Runtime, name: str) -> list[Server]:
    return [item for item in worker.stat() if item.name == name]


def _apply_drain(runtime: Runtime, server: str) -> None:
    """Set the server's weight to 0 wherever its agent reports it as drained, ahead of the next agent check.

    If the agent reports no drain or does not respond, the other proxies keep using the server. It is then left
    unchanged here too, so that the caller sees that it is not idle.
    """
    responses: dict[str, str | None] = {}
    for item in runtime.stat():
        service = BACKEND_SERVICES.get(item.backend)
        if item.name != server or item.state != "UP" or service is None:
            continue
        if service not in responses:
            responses[service] = query_agent(service, item.endpoint[0])
        if responses[service] == DRAINED_RESPONSE:
            runtime.tell(f"set server {item.backend}/{item.name} weight 0%")


def unused_reason(servers: Sequence[Server], backends: Sequence[str]) -> str:
    states = {item.backend: item.state for item in servers}
    return ", ".join(f"{name} {states.get(name, 'missing')}" for name in backends if states.get(name) != "UP")


def not_idle_reason(servers: Sequence[Server], backends: Sequence[str]) -> str:
    used = [f"{item.backend} UP" for item in servers if item.state == "UP"]
    return ", ".join(filter(None, [*used, _describe_sessions(servers, backends)]))


def _describe_sessions(servers: Sequence[Server], backends: Sequence[str]) -> str:
    return ", ".join(
        f"{item.backend}: {item.sessions} sessions" for item in servers if item.sessions and item.backend in backends
    )


def run_states(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    runtime = Runtime()
    servers = runtime.stat()
    return {
        "servers": [
            {
                "backend": item.backend,
                "server": item.name,
                "state": item.state,
                "status": item.status,
                "weight": item.weight,
                "sessions": item.sessions,
                "check": item.check,
            }
            for item in servers
            if item.backend != SWITCHOVER_BACKEND and item.name != HOLD_SERVER
        ],
        "held": {item.name: not item.up for item in servers if item.backend == SWITCHOVER_BACKEND},
        "writer": runtime.writer(servers),
    }


def run_save(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Save the server states for the worker that a reload starts.

    Otherwise that worker treats every server as healthy until its first check, and would use replicas as primaries.
    """
    endpoints = configured_endpoints(CONFIGURATION.read_text(encoding="utf-8"))
    replace_file(STATE_FILE, filter_server_state(Runtime().ask("show servers state"), endpoints), sync=False)
    return {"saved": str(STATE_FILE)}


def configured_endpoints(configuration: str) -> dict[tuple[str, str], str]:
    """Return each server's ``address:port`` in an HAProxy configuration, by backend and name."""
    endpoints = {}
    backend = ""
    for tokens in map(str.split, configuration.splitlines()):
        if tokens[:1] in (["backend"], ["listen"]):
            backend = tokens[1]
        elif tokens[:1] == ["server"]:
            endpoints[backend, tokens[1]] = tokens[2]
    return endpoints


def filter_server_state(state: str, endpoints: Mapping[tuple[str, str], str]) -> str:
    """Filter a server state dump to the servers whose address has not changed.

    HAProxy treats saved ports as runtime changes, which override a changed configuration. So a server that moved loses
    its state, and the addresses of checks are always left to the configuration. A new Redis server starts as down,
    because it is a replica.
    """
    lines = state.splitlines()
    names = next((line for line in lines if line.startswith("# be_id")), "#").split()[1:]
    kept = lines[:2]  # The format version and the column names.
    saved = [dict(zip(names, line.split(), strict=False)) for line in lines[2:]]
    for fields in [*saved, *_new_replicas(saved, endpoints)]:
        endpoint = endpoints.get((fields.get("be_name", ""), fields.get("srv_name", "")))
        if endpoint and endpoint == f"{fields.get('srv_addr')}:{fields.get('srv_port')}":
            kept.append(" ".join((fields | UNCHANGED_FIELDS).values()))
    return "\n".join(kept) + "\n"


def _new_replicas(saved: list[dict[str, str]], endpoints: Mapping[tuple[str, str], str]) -> Iterator[dict[str, str]]:
    for backend in PRIMARY_BACKENDS:
        known = {fields["srv_name"]: fields for fields in saved if fields.get("be_name") == backend}
        names = [name for of_backend, name in endpoints if of_backend == backend]
        for number, name in enumerate(names, 1):
            if known and name not in known:
                address, _, port = endpoints[backend, name].rpartition(":")
                identity = {"srv_id": str(number), "srv_name": name, "srv_addr": address, "srv_port": port}
                yield next(iter(known.values())) | identity | DOWN_FIELDS


def query_local_agent(request: str) -> Any:
    """Send a request to this node's agent, and return its JSON response or None."""
    with contextlib.suppress(ValueError):
        return json.loads(query_agent(request, "127.0.0.1") or "null")
    return None


def query_agent(request: str, address: str) -> str | None:
    """Send a request to an agent's check port, and return the response line or None."""
    try:
        with socket.create_connection((address, CHECK_PORT), timeout=RESPONSE_TIMEOUT_SECONDS) as connection:
            connection.sendall(f"{request}\n".encode())
            with connection.makefile("rb") as file:
                return file.readline().decode(errors="replace").strip()
    except OSError:
        return None
