# SPDX-License-Identifier: GPL-3.0-or-later
"""Has PHP-FPM read its settings anew while other nodes take the requests.

PHP-FPM ends every child before it begins a new one. So all new requests wait for the slowest one under way, and what is
still under way after ``process_control_timeout`` is cut. A drained node has neither.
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
"""Until every HAProxy has asked the agent again: ``agent-inter`` is 2 s."""
QUIET_SECONDS = 60.0
"""How long requests under way are waited for, unless the caller says otherwise."""
CHILDREN_SECONDS = 120.0
"""How long old children may take to end."""
POLL_SECONDS = 0.1
PROCESSES = Path("/proc")


def reload_php(units: Sequence[str], config: NodeConfig, seconds: float = QUIET_SECONDS) -> dict[str, object]:
    """Reload those units of PHP-FPM that run, and wait until their new children serve.

    Args:
        seconds: how long requests under way are waited for. What then still is has ``process_control_timeout`` left.

    Raises:
        AgentError: systemd did not reload them.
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
    """Have every proxy send new requests to other nodes; whether it is so.

    It is not where nobody else serves, nor where the node is drained already: that drain is its owner's to end.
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
        # The next node may be drained only when this one is used again.
        time.sleep(TAKEN_SECONDS)


def other_serves(config: NodeConfig) -> bool:
    """Whether another node takes requests, and answers the application's health page."""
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
    """The requests that nginx is answering, beside this question; 0 when it does not say."""
    try:
        page = http_get("127.0.0.1", config.terms[NGINX_PORT], "/nginx-status", Deadline(ASK_SECONDS))
    except NoAnswer:
        return 0
    found = re.search(rb"Writing: (\d+)", page.body)
    return max(0, int(found[1]) - 1) if found else 0


def children(unit: str) -> set[int]:
    """The processes that the master of a unit has begun."""
    master = _shown("MainPID", [unit]).strip()
    try:
        return {int(word) for word in (PROCESSES / master / "task" / master / "children").read_text().split()}
    except OSError:
        return set()


def _shown(name: str, units: Sequence[str]) -> str:
    return run_command(["systemctl", "show", f"--property={name}", "--value", "--", *units], ASK_SECONDS).stdout


def _wait(is_so: Callable[[], bool], seconds: float) -> None:
    end = time.monotonic() + seconds
    while not is_so() and time.monotonic() < end:
        time.sleep(POLL_SECONDS)
