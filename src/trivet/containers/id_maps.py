# SPDX-License-Identifier: GPL-3.0-or-later
"""Create unprivileged containers with isolated id maps, so that root in one has no rights in another."""

from __future__ import annotations

from collections.abc import Sequence

from trivet.containers.locks import locked
from trivet.containers.machine import RUN_DIRECTORY
from trivet.containers.shell import run

ISOLATED_CONFIG = {"security.privileged": "false", "security.idmap.isolated": "true"}
LOCK = RUN_DIRECTORY / "id-maps.lock"
REMOTE_TIMEOUT_SECONDS = 3600.0
"""Timeout for creating a container on another machine, which may copy all of its data."""


def create_isolated(command: Sequence[str], machine: str = "", *, own_session: bool = False) -> None:
    """Run an Incus command that creates such a container, one at a time per machine.

    Incus records an id map some time after choosing it, so concurrently created containers can get the same map
    (fixed by lxc/incus#3999, which Incus 6.0 lacks).

    Args:
        machine: Name of the target machine; empty for this one.
    """
    with locked(LOCK.with_name(f"{machine}{LOCK.name}")):
        run(command, timeout=REMOTE_TIMEOUT_SECONDS if machine else 300, own_session=own_session)
