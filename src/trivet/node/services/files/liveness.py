# SPDX-License-Identifier: GPL-3.0-or-later
"""Cheap liveness checks for GlusterFS on this node."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from trivet.node.common.repair import LivenessCheck
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.files.collect import (
    HEAL_INDEX,
    RUN_DIRECTORY,
    brick_pids,
    disconnected_bricks,
    has_pending_heals,
    is_process_alive,
)
from trivet.node.specs.files import BRICK, MOUNT, VOLUME

GLUSTERD_PID = Path("/run/glusterd.pid")
"""glusterd's cgroup cannot show whether it is running, because the bricks are in it too."""


def liveness_checks(config: NodeConfig, _deadline: Deadline) -> Mapping[str, LivenessCheck]:
    return {
        "GlusterFS liveness check": lambda: missing_components(config),
        "brick liveness check": lambda: brick_problems(config),
    }


def missing_components(config: NodeConfig) -> tuple[str, ...]:
    mount = config.terms[MOUNT]
    present = {
        "glusterd": is_process_alive((GLUSTERD_PID,), b"glusterd"),
        "brick": is_process_alive(brick_pids(config.terms[VOLUME]), b"glusterfsd"),
        "self-heal": len(config.members) == 1 or is_process_alive(RUN_DIRECTORY.glob("**/*shd.pid"), b"glusterfs"),
        "mount": mount.is_mount() and os.statvfs(mount).f_blocks > 0,
    }
    return tuple(name for name, is_present in present.items() if not is_present)


def brick_problems(config: NodeConfig) -> tuple[str, ...]:
    disconnected = disconnected_bricks(config.terms[MOUNT], config.terms[VOLUME])
    return (*disconnected, *(("heal",) if has_pending_heals(config.terms[BRICK] / HEAL_INDEX) else ()))
