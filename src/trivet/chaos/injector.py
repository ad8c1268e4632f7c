# SPDX-License-Identifier: GPL-3.0-or-later
"""Inject faults through Incus and the lab host, bypassing Trivet."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from trivet.containers import instances, power
from trivet.containers.exec import exec_argv
from trivet.containers.machine import POOL
from trivet.containers.shell import run, succeeds
from trivet.errors import GridError
from trivet.machines.lab import LabState, chaos_table
from trivet.node.specs.host import HEAL_MEMORY_FILE
from trivet.node.specs.service_spec import SettingValues

RESCAN_SECONDS = 180
STORAGE = Path("/var/lib/incus/storage-pools") / POOL
"""The btrfs file system that holds every lab node as a subvolume."""
RESET_HEAL_MEMORY = f"systemctl stop trivet-heal; rm -f {HEAL_MEMORY_FILE.default}; systemctl start trivet-heal"


def referenced_bytes(output: str, subvolume_id: str) -> int:
    """Return a subvolume's referenced bytes from the output of ``btrfs qgroup show --raw``."""
    for line in output.splitlines():
        fields = line.split()
        if fields and fields[0] == f"0/{subvolume_id}":
            return int(fields[1])
    raise GridError(f"btrfs reported no usage for subvolume {subvolume_id}", f"btrfs qgroup show {STORAGE}")


class LabFaultInjector:
    """Implements :class:`trivet.chaos.scenario.FaultInjector` for a lab on this machine."""

    def __init__(self, state: LabState, terms: SettingValues) -> None:
        self.nodes = tuple(node.name for node in sorted(state.nodes, key=lambda node: node.node_id))
        self.terms = terms
        self.table = chaos_table(state.name)
        self.bridge = state.bridge

    def on(self, node: str, script: str, *, seconds: float = 60.0) -> str:
        return run(exec_argv(node, ["sh", "-c", script]), timeout=seconds, own_session=True)

    def host(self, command: Sequence[str], *, stdin: str | None = None) -> str:
        return run(command, stdin=stdin, timeout=30, own_session=True)

    def allowed(self, command: Sequence[str]) -> bool:
        return succeeds(command, timeout=30, own_session=True)

    def agents_forget(self) -> None:
        _in_parallel(lambda node: self.on(node, RESET_HEAL_MEMORY), self.nodes)

    def port(self, node: str) -> str:
        return str(power.interface(node)["host_name"])

    def hardware_address(self, node: str) -> str:
        return str(power.interface(node)["hwaddr"])

    def memory_mib(self, node: str) -> int:
        return instances.list_instances()[node].memory_mib

    def limit_disk(self, node: str, room_mib: int | None) -> None:
        # Set the limit on the pool directly. Incus goes through the subvolume, which may reject that when full.
        subvolume = str(STORAGE / "containers" / node)
        subvolume_id = run(["btrfs", "inspect-internal", "rootid", subvolume]).strip()
        limit = "none"
        if room_mib is not None:
            # Incus enables quotas only for an instance that has a disk limit.
            run(["btrfs", "quota", "enable", str(STORAGE)])
            # btrfs does not enforce limits while its counts are inconsistent, as after deleting images or snapshots.
            run(["btrfs", "quota", "rescan", "-w", str(STORAGE)], timeout=RESCAN_SECONDS)
            output = run(["btrfs", "qgroup", "show", "--raw", "--sync", "-f", subvolume])
            limit = str(referenced_bytes(output, subvolume_id) + room_mib * 2**20)
        run(["btrfs", "qgroup", "limit", limit, f"0/{subvolume_id}", str(STORAGE)])

    def power_off(self, nodes: Sequence[str]) -> None:
        power.power_off(*nodes)

    def power_on(self, nodes: Sequence[str]) -> None:
        power.power_on(*nodes)


def _in_parallel(action: Callable[[str], object], nodes: Sequence[str]) -> None:
    with ThreadPoolExecutor(max_workers=max(1, len(nodes))) as pool:
        list(pool.map(action, nodes))
