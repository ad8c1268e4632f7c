# SPDX-License-Identifier: GPL-3.0-or-later
"""Unprivileged containers that have an id map of their own: root of one is nobody in any other."""

from __future__ import annotations

from collections.abc import Sequence

from trivet.containers.locks import locked
from trivet.containers.machine import RUN_DIRECTORY
from trivet.containers.shell import run

OWN_ID_MAP = {"security.privileged": "false", "security.idmap.isolated": "true"}
"""Configuration of such a container."""
LOCK = RUN_DIRECTORY / "id-maps.lock"
SECONDS = 3600.0
"""At most: all data of a container may go to another machine."""


def make(command: Sequence[str], machine: str = "", *, own_session: bool = False) -> None:
    """Run a command of Incus that makes such a container; no two at once on a machine.

    Incus chooses an id map, and writes it down later: of two containers that are made at once both may get the same
    (lxc/incus#3999, which Incus 6.0 lacks).

    Args:
        machine: another one that it is made on, by its name; empty for this one.
    """
    with locked(LOCK.with_name(f"{machine}{LOCK.name}")):
        run(command, timeout=SECONDS if machine else 300, own_session=own_session)
