# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair stopped or hung GlusterFS daemons and mounts, and report split-brain."""

from __future__ import annotations

import contextlib
import os
import signal
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import (
    DOWN_CHECKS,
    HUNG_CHECKS,
    OUTAGE_CHECKS,
    TRANSIENT_CHECKS,
    RepairAction,
    Symptom,
    View,
    hung,
    stopped,
)
from trivet.node.health.cluster import join_names
from trivet.node.health.config import NodeConfig
from trivet.node.health.parallel import STILL_HANGS
from trivet.node.services.files.collect import brick_pids
from trivet.node.services.files.command import gluster
from trivet.node.services.files.facts import FilesFacts
from trivet.node.services.files.liveness import GLUSTERD_PID, liveness_checks
from trivet.node.services.files.stale_ports import reset_clients
from trivet.node.specs.files import BRICK_PORTS, VOLUME

START_BRICK = "start brick"
RESTART_BRICK = "restart brick"
RESET_CLIENTS = "reset clients"
SLOW_MOUNT_CHECKS = 12


def symptoms(view: View) -> Iterator[Symptom]:
    files = view.own.of(FilesFacts)
    yield from stopped(view, "files", ("glusterd",))
    if view.state("glusterd") == "active":
        yield from _daemon_symptoms(view, files)
    yield from stopped(view, "files", ("trivet-shared",))
    yield from _mount_symptoms(view, files)


def _mount_symptoms(view: View, files: FilesFacts) -> Iterator[Symptom]:
    """Restart a missing or hung mount. Only report a slow one: a restart also stops the application and Solr."""
    is_unchecked = files.error is not None and files.glusterd == "unknown" and not files.mounted
    if is_unchecked or (files.mount_timed_out and files.mount_error != STILL_HANGS):
        yield Symptom(
            service="files",
            subject="mount",
            problem="hangs",
            reason=f"the shared volume is slow: {files.mount_error or files.error}",
            looks=SLOW_MOUNT_CHECKS,
        )
        return
    error = files.mount_error if files.mounted else "it is not mounted"
    yield from hung(view, "files", ("trivet-shared",), error, lambda facts: facts.of(FilesFacts).writable)


def _daemon_symptoms(view: View, files: FilesFacts) -> Iterator[Symptom]:
    """Check glusterd and the processes that it manages. Restarting glusterd is safe: its bricks keep running."""
    if files.error is not None:
        yield from hung(view, "files", ("glusterd",), files.error, lambda facts: facts.of(FilesFacts).error is None)
        return
    if files.volume_status != "Started":
        return
    yield from _split_brain(view)
    is_replicated = len(view.config.members) > 1
    for subject, missing in (
        ("brick", not files.brick_online),
        ("self-heal", is_replicated and not files.self_heal_online),
    ):
        if missing:
            yield Symptom(
                service="files",
                subject=subject,
                problem="down",
                reason=f"the local {subject} process is not running",
                looks=DOWN_CHECKS,
                remedy=RepairAction(START_BRICK),
            )
    # The heal report cannot show this, because it hangs when a brick does.
    if files.brick_online and view.config.address in files.bricks_unheard:
        others_connected = files.bricks_unheard == (view.config.address,)
        yield Symptom(
            service="files",
            subject="brick",
            problem="hangs",
            reason="the local brick is running but not responding",
            looks=HUNG_CHECKS,
            remedy=RepairAction(RESTART_BRICK) if others_connected else None,
            alone=True,
        )
    elif files.brick_online and (peers := _disconnected_peers(view)):
        yield Symptom(
            service="files",
            subject="brick",
            problem="disconnected",
            reason=f"the local brick is running, but has no connection from the mount of {join_names(peers)}",
            looks=TRANSIENT_CHECKS,
            remedy=RepairAction(RESET_CLIENTS),
        )


def _disconnected_peers(view: View) -> list[str]:
    return [name for name, facts in view.peers.items() if view.config.address in facts.of(FilesFacts).bricks_unheard]


def _split_brain(view: View) -> Iterator[Symptom]:
    """Report files in split-brain. Only an operator can choose the correct copy."""
    count = max((brick.split_brain or 0 for brick in view.own.of(FilesFacts).heal), default=0)
    if count:
        volume = view.config.terms[VOLUME]
        yield Symptom(
            service="files",
            subject=volume,
            problem="split-brain",
            reason=f"files in split-brain: {count}",
            looks=OUTAGE_CHECKS,
            cluster_wide=True,
            next_command=f"ssh {view.config.address} gluster volume heal {volume} info split-brain",
        )


def _reset_clients(_arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    clients = reset_clients(config.address, config.terms.numbers(BRICK_PORTS))
    return f"reset the clients that used an earlier port of the brick: {join_names(clients) or 'none'}"


def _start_brick(arguments: Sequence[str], config: NodeConfig, data: Mapping[str, Any]) -> str:
    # On a started volume, this only starts the missing processes.
    volume = config.terms[VOLUME]
    gluster("volume", "start", volume, "force")
    return f"started the missing processes of volume {volume}; {_reset_clients(arguments, config, data)}"


def _restart_brick(arguments: Sequence[str], config: NodeConfig, data: Mapping[str, Any]) -> str:
    for path in brick_pids(config.terms[VOLUME]):
        with contextlib.suppress(OSError, ValueError):
            pid = int(path.read_text(encoding="ascii"))
            if Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[0].endswith(b"glusterfsd"):
                os.kill(pid, signal.SIGKILL)
    return f"killed the brick; {_start_brick(arguments, config, data)}"


def _is_waiting_for_peers(view: View, unit: str) -> bool:
    return unit == "trivet-shared" and not view.served_elsewhere(lambda facts: facts.of(FilesFacts).mounted)


REPAIR = Repair(
    symptoms=symptoms,
    acts={START_BRICK: _start_brick, RESTART_BRICK: _restart_brick, RESET_CLIENTS: _reset_clients},
    pulse=liveness_checks,
    waits_for_others=_is_waiting_for_peers,
    written_at_start=(GLUSTERD_PID,),
)
