# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload PHP-FPM while other nodes serve the requests.

PHP-FPM stops all children before it starts new ones. New requests then wait for the slowest active one, and requests
that outlast ``process_control_timeout`` are killed. Draining the node first avoids both.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DRAIN_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, http_get, unit_state
from trivet.node.services.proxy.command import agent_answer
from trivet.node.services.proxy.haproxy import TAKING_ANSWER
from trivet.node.specs.web import NGINX_PORT

SERVICE = "web"
OWNER = "reload"
ASK_SECONDS = 5.0
SYSTEMD_SECONDS = 90.0
TAKEN_SECONDS = 3.0
"""The time until every HAProxy has repeated its agent check. ``agent-inter`` is 2 s."""
QUIET_SECONDS = 60.0
"""The default time to wait for active requests."""
CHILDREN_SECONDS = 120.0
"""How long old children may take to exit."""
POLL_SECONDS = 0.1
PROCESSES = Path("/proc")


def reload_php(units: Sequence[str], config: NodeConfig, seconds: float = QUIET_SECONDS) -> dict[str, object]:
    """Reload the running PHP-FPM units, and wait until their old children have exited.

    Args:
        seconds: How long to wait for active requests. Any that remain then get ``process_control_timeout`` to finish.
    """
    deadline = Deadline(ASK_SECONDS)
    running = [unit for unit in units if unit_state(unit, deadline) in ("active", "reloading")]
    if not running:
        return {"reloaded": [], "drained": False}
    with _others_serving(config, seconds) as drained:
        if "yes" in _shown("NeedDaemonReload", running):
            run_command(["systemctl", "daemon-reload"], SYSTEMD_SECONDS)
        before = {child for unit in running for child in children(unit)}
        run_command(["systemctl", "reload", *running], SYSTEMD_SECONDS)
        _wait(lambda: not before & {child for unit in running for child in children(unit)}, CHILDREN_SECONDS)
    return {"reloaded": running, "drained": drained}


@contextmanager
def _others_serving(config: NodeConfig, seconds: float) -> Iterator[bool]:
    """Drain this node's web servers for the duration of the block, and yield whether that was done.

    It is not done if no other node serves requests, or if the node already has another owner's drain flag.
    """
    flags = FlagFiles(DRAIN_DIRECTORY)
    if flags.get(SERVICE) is not None or not other_serves(config):
        yield False
        return
    flags.set(SERVICE, OWNER, TAKEN_SECONDS + seconds + SYSTEMD_SECONDS + CHILDREN_SECONDS)
    try:
        time.sleep(TAKEN_SECONDS)
        _wait(lambda: requests_under_way(config) == 0, seconds)
        yield True
    finally:
        flags.clear(SERVICE)
        # The next node may be drained only after this one is back in use.
        time.sleep(TAKEN_SECONDS)


def other_serves(config: NodeConfig) -> bool:
    """Return whether another node is undrained and its health page returns 200."""
    others = [member.address for member in config.members if member.name != config.name]
    return any(agent_answer(SERVICE, address) == TAKING_ANSWER and _answers(address, config) for address in others)


def _answers(address: str, config: NodeConfig) -> bool:
    try:
        page = http_get(
            address,
            config.terms[NGINX_PORT],
            config.health_page,
            Deadline(ASK_SECONDS),
            headers={"Host": config.domain},
        )
    except NoAnswer:
        return False
    return page.status == 200


def requests_under_way(config: NodeConfig) -> int:
    """Count nginx's active requests, except this query. Return 0 if nginx does not respond."""
    try:
        page = http_get("127.0.0.1", config.terms[NGINX_PORT], "/nginx-status", Deadline(ASK_SECONDS))
    except NoAnswer:
        return 0
    match = re.search(rb"Writing: (\d+)", page.body)
    return max(0, int(match[1]) - 1) if match else 0


def children(unit: str) -> set[int]:
    """Return the process ids of the children of a unit's main process."""
    master = _shown("MainPID", [unit]).strip()
    try:
        return {int(word) for word in (PROCESSES / master / "task" / master / "children").read_text().split()}
    except OSError:
        return set()


def _shown(name: str, units: Sequence[str]) -> str:
    return run_command(["systemctl", "show", f"--property={name}", "--value", "--", *units], ASK_SECONDS).stdout


def _wait(is_so: Callable[[], bool], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while not is_so() and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
