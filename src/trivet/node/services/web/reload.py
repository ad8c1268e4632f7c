# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload PHP-FPM while other nodes serve the requests.

PHP-FPM stops all children before it starts new ones. New requests then wait for the slowest active one, and requests
that outlast ``process_control_timeout`` are killed. Draining the node first avoids both.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.wait import wait_until
from trivet.node.health.config import DRAIN_DIRECTORY, NodeConfig
from trivet.node.health.external import NoAnswer, OperationDeadline, http_get, unit_state
from trivet.node.services.proxy.command import query_agent
from trivet.node.services.proxy.haproxy import ACTIVE_RESPONSE
from trivet.node.services.web import opcache
from trivet.node.specs.application import UNIT
from trivet.node.specs.web import NGINX_PORT

SERVICE = "web"
OWNER = "reload"
QUERY_SECONDS = 5.0
SYSTEMD_SECONDS = 90.0
DRAIN_PROPAGATION_SECONDS = 3.0
"""The time until every HAProxy has repeated its agent check. ``agent-inter`` is 2 s."""
ACTIVE_REQUESTS_SECONDS = 60.0
"""The default time to wait for active requests."""
CHILDREN_SECONDS = 120.0
"""How long old children may take to exit."""
POLL_SECONDS = 0.1
PROCESSES = Path("/proc")


def reload_php(units: Sequence[str], config: NodeConfig, seconds: float = ACTIVE_REQUESTS_SECONDS) -> dict[str, object]:
    """Reload the running PHP-FPM units, wait until their old children have exited, and compile their files again.

    Args:
        seconds: How long to wait for active requests. Any that remain then get ``process_control_timeout`` to finish.
    """
    deadline = OperationDeadline(SYSTEMD_SECONDS)
    running = [unit for unit in units if unit_state(unit, deadline) in ("active", "reloading")]
    if not running:
        return {"reloaded": [], "drained": False}
    with _drained(config, seconds) as drained:
        # A node that is not drained compiles what its requests need first.
        names = [unit.removeprefix(UNIT).removesuffix(".service") for unit in running if unit.startswith(UNIT)]
        used = {name: opcache.used_files(name) for name in names if drained}
        if "yes" in _unit_property("NeedDaemonReload", running):
            run_command(["systemctl", "daemon-reload"], SYSTEMD_SECONDS)
        before = _child_pids(running)
        run_command(["systemctl", "reload", *running], SYSTEMD_SECONDS)
        wait_until(lambda: not before & _child_pids(running), CHILDREN_SECONDS, POLL_SECONDS)
        for name, files in used.items():
            opcache.compile_files(name, files, opcache.COMPILE_SECONDS / len(used))
    return {"reloaded": running, "drained": drained}


@contextmanager
def _drained(config: NodeConfig, seconds: float) -> Iterator[bool]:
    """Drain this node's web servers for the duration of the block, and yield whether that was done.

    It is not done if no other node serves requests, or if the node already has another owner's drain flag.
    """
    flags = FlagFiles(DRAIN_DIRECTORY)
    if flags.get(SERVICE) is not None or not is_another_node_serving(config):
        yield False
        return
    reload_seconds = SYSTEMD_SECONDS + CHILDREN_SECONDS + opcache.COMPILE_SECONDS
    flags.set(SERVICE, OWNER, DRAIN_PROPAGATION_SECONDS + seconds + reload_seconds)
    try:
        time.sleep(DRAIN_PROPAGATION_SECONDS)
        wait_until(lambda: count_active_requests(config) == 0, seconds, POLL_SECONDS)
        yield True
    finally:
        flags.clear(SERVICE)
        # The next node may be drained only after this one is back in use.
        time.sleep(DRAIN_PROPAGATION_SECONDS)


def is_another_node_serving(config: NodeConfig) -> bool:
    """Return whether another node is undrained and its health page returns 200."""
    others = [member.address for member in config.members if member.name != config.name]
    return any(query_agent(SERVICE, address) == ACTIVE_RESPONSE and _is_healthy(address, config) for address in others)


def _is_healthy(address: str, config: NodeConfig) -> bool:
    try:
        page = http_get(
            address,
            config.terms[NGINX_PORT],
            config.health_page,
            OperationDeadline(QUERY_SECONDS),
            headers={"Host": config.domain},
        )
    except NoAnswer:
        return False
    return page.status == 200


def count_active_requests(config: NodeConfig) -> int:
    """Count nginx's active requests, except this query. Return 0 if nginx does not respond."""
    try:
        page = http_get("127.0.0.1", config.terms[NGINX_PORT], "/nginx-status", OperationDeadline(QUERY_SECONDS))
    except NoAnswer:
        return 0
    match = re.search(rb"Writing: (\d+)", page.body)
    return max(0, int(match[1]) - 1) if match else 0


def _child_pids(units: Sequence[str]) -> set[str]:
    pids: set[str] = set()
    for unit in units:
        master = _unit_property("MainPID", [unit]).strip()
        with suppress(OSError):
            pids.update((PROCESSES / master / "task" / master / "children").read_text().split())
    return pids


def _unit_property(name: str, units: Sequence[str]) -> str:
    return run_command(["systemctl", "show", f"--property={name}", "--value", "--", *units], SYSTEMD_SECONDS).stdout
