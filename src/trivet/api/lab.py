# SPDX-License-Identifier: GPL-3.0-or-later
"""Labs: test environments that run in system containers on the local machine."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.api.environment import Environment
from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.machines import lab
from trivet.machines.ansible import ensure_secrets, load_environment
from trivet.machines.lab import LabStatus


@dataclass(frozen=True, slots=True)
class Lab:
    """A test environment in containers on the local machine. Requires root on Debian, and installs Incus."""

    name: str = "lab"

    def up(
        self,
        like: str = "production",
        *,
        scale: float | None = None,
        release: str | None = None,
        grid_machines: int = 0,
        balancer: bool = False,
        edges: int = 0,
        listener: Listener = ignore_event,
    ) -> Environment:
        """Create the lab's machines and secrets, or repair an incomplete lab. Call ``converge`` on the result next.

        Args:
            like: The environment whose topology and settings the lab copies.
            scale: A factor for the machine sizes, up to 1; by default, chosen so that the lab fits on this machine.
            release: The Debian release; by default, the release of the ``like`` environment.
        """
        lab.Lab(self.name).up(
            load_environment(like),
            scale=scale,
            release=release,
            grid=grid_machines,
            balancer=balancer,
            edges=edges,
            progress=log_to(listener),
        )
        environment = Environment.load(self.name)
        ensure_secrets(environment.description)
        environment.reload()
        return environment

    def down(self, *, listener: Listener = ignore_event) -> None:
        """Remove the lab's machines, network and files, if the lab exists."""
        lab.Lab(self.name).down(log_to(listener))

    def status(self) -> LabStatus:
        """List the lab's nodes, gateway addresses and shop URLs."""
        return lab.Lab(self.name).status()
