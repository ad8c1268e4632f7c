# SPDX-License-Identifier: GPL-3.0-or-later
"""Check, prepare and control the grid machines from the first one."""

from __future__ import annotations

import json
import re
import socket
import sys
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import compress
from pathlib import Path
from typing import IO

from trivet.branches import host, isolation
from trivet.branches.disks import ensure_quota_accounting
from trivet.branches.state import BranchEnvironment
from trivet.containers import forwarding
from trivet.containers.shell import run, run_unchecked
from trivet.errors import ChangeHalted, GridError
from trivet.machines.remote import node_command
from trivet.model import Node
from trivet.model.grid import FIRST, Machines, MachineState
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats

INCUS_PORT = 8443
CONNECT_TIMEOUT_SECONDS = 2.0
"""Connection timeout after which a machine on the same network counts as unreachable."""
SSH_MULTIPLEXING = "-o ControlMaster=auto -o ControlPersist=60 -o ControlPath=/run/trivet-member-%C"
"""SSH options that reuse one connection for consecutive commands."""
_MEMORY = re.compile(r"^(\w+): +(\d+) kB$", re.MULTILINE)


class GridHosts:
    """The grid machines. The list of evacuated ones is stored under ``directory``."""

    def __init__(self, machines: Machines, directory: Path) -> None:
        self.machines = machines
        self._file = directory / "members" / "evacuated.json"

    def is_reachable(self, member: str) -> bool:
        """Return whether a machine accepts Incus connections. The first machine is the local one."""
        if member == FIRST:
            return True
        try:
            socket.create_connection(
                (self.machines.others[member], INCUS_PORT), timeout=CONNECT_TIMEOUT_SECONDS
            ).close()
        except (OSError, KeyError):
            return False
        return True

    def unreachable(self, environments: Iterable[BranchEnvironment]) -> frozenset[str]:
        """Check the environments' machines in parallel, and return those unreachable or no longer in the inventory."""
        members = list({item.member for item in environments} - {FIRST})
        with ThreadPoolExecutor(max_workers=8) as pool:
            return frozenset(members) - set(compress(members, pool.map(self.is_reachable, members)))

    def require_reachable(self, environment: BranchEnvironment) -> None:
        if not self.is_reachable(environment.member):
            raise ChangeHalted(
                f"{environment.branch} runs on {environment.member}, which is unreachable",
                f"trivet grid evacuate {environment.member}",
            )

    def prepare_network(self, environment: BranchEnvironment) -> None:
        """Isolate an environment's network on its machine, and add a route to it from this machine."""
        self.require_reachable(environment)
        member, machines = environment.member, self.machines
        neighbours = [address for name, address in machines.others.items() if name != member]
        if member == FIRST:
            isolation.isolate_network(environment.bridge, "", neighbours)
            return
        self._run_action(member, "prepare", environment.bridge, machines.address, *neighbours, machines.address)
        run(["ip", "route", "replace", environment.subnet, "via", machines.others[member]])

    def remove_network(self, environment: BranchEnvironment) -> None:
        """Undo :meth:`prepare_network` after an environment was removed from its machine."""
        if environment.member == FIRST:
            forwarding.remove_rules(environment.bridge)
            return
        run_unchecked(["ip", "route", "delete", environment.subnet, "via", self.machines.others[environment.member]])
        with suppress(GridError):
            self._run_action(environment.member, "forget", environment.bridge, self.machines.address)

    def ensure_quotas(self, member: str, log: Callable[[str], None]) -> None:
        if member == FIRST:
            ensure_quota_accounting(log)
        else:
            for line in self._run_action(member, "count").splitlines():
                log(line)

    def unpack(self, member: str, archive: Path, destination: Path, mount_points: Collection[str]) -> None:
        with archive.open("rb") as stream:
            if member == FIRST:
                host.unpack(stream, destination, mount_points)
            else:
                self._run_action(member, "unpack", str(destination), *mount_points, stdin=stream)

    def prune_releases(self, member: str, directory: Path, used: Collection[str]) -> None:
        """Remove all releases except ``used`` from another machine, if it is reachable."""
        if self.is_reachable(member):
            with suppress(GridError):
                self._run_action(member, "keep", str(directory), *used)

    def _run_action(self, member: str, action: str, *words: str, stdin: IO[bytes] | None = None) -> str:
        """Run one of :data:`trivet.branches.host.ACTIONS` on another machine over SSH, and return its output."""
        # Every grid machine has the same Trivet version at the same path.
        program = [sys.executable, "-I", "-m", host.__name__, action, *words]
        return run(self._command(member, program), stdin=stdin, timeout=900)

    def _command(self, member: str, arguments: Sequence[str]) -> list[str]:
        options = {"ansible_ssh_common_args": f"{self.machines.ssh} {SSH_MULTIPLEXING}"}
        node = Node(member, 0, self.machines.others[member], options)
        return list(node_command(node, arguments, terminal=False).words)

    def statuses(self) -> list[MachineState]:
        """Query the memory and evacuation status of all machines in parallel."""
        evacuated = self.evacuated()

        def status(member: str) -> MachineState:
            return MachineState(member, *self.memory(member), member in evacuated)

        with ThreadPoolExecutor(max_workers=8) as pool:
            return list(pool.map(status, self.machines.all))

    def memory(self, member: str) -> tuple[int, int]:
        """Return a machine's total and available memory in MiB, or zeros if it is unreachable."""
        if not self.is_reachable(member):
            return 0, 0
        arguments = ["cat", "/proc/meminfo"]
        with suppress(GridError):
            meminfo = run(self._command(member, arguments) if member else arguments, timeout=10)
            sizes = {name: int(kibibytes) // 1024 for name, kibibytes in _MEMORY.findall(meminfo)}
            return sizes["MemTotal"], sizes["MemAvailable"]
        return 0, 0

    def evacuated(self) -> list[str]:
        """Return the machines that must not host environments."""
        try:
            names: list[str] = formats.EVACUATED.checked(json.loads(self._file.read_text(encoding="utf-8")))
        except FileNotFoundError:
            return []
        except formats.LaterFormat as error:
            raise GridError(f"{self._file} cannot be read: {error}") from error
        except ValueError as error:
            raise GridError(
                f"cannot read the list of evacuated machines in {self._file}: {error}",
                f"rm {self._file}; then trivet grid evacuate those machines again",
            ) from error
        return names

    def set_evacuated(self, member: str, *, evacuated: bool) -> None:
        names = {*self.evacuated(), member} if evacuated else set(self.evacuated()) - {member}
        self._file.parent.mkdir(parents=True, exist_ok=True)
        replace_file(self._file, json.dumps(sorted(names)))
