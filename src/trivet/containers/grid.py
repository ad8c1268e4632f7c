# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, start and remove the containers of a grid."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor

from trivet.containers import image, instances, network
from trivet.containers.machine import Progress
from trivet.containers.shell import run
from trivet.containers.state import MAX_HOST_NAME_LENGTH, GridNode, GridState, check_name
from trivet.errors import GridError
from trivet.model.size import Size
from trivet.node.specs import debian


class Grid:
    """The containers and network described by a grid state.

    Args:
        state: Saved whenever it changes.
        files: Extra files for every new container, as text by path.
    """

    def __init__(self, state: GridState, files: Mapping[str, str]) -> None:
        self._state = state
        self._files = files

    def ensure_network(self) -> None:
        """Create the bridge and the route that keeps its traffic on this machine, if they are missing."""
        network.ensure_network(self._state.bridge, self._state.host_address, self._state.subnet)

    def ensure_nodes(self, size: Size, progress: Progress) -> None:
        """Create missing nodes with ``size``, then start all nodes and all fully created web nodes.

        Raises:
            GridError: An instance with a node's name belongs to another grid, or Incus fails.
        """
        self._ensure_key()
        alias = image.ensure_image(progress, image.node_image(self._state.release))
        known = instances.list_instances()

        def ensure(node: GridNode) -> None:
            existing = known.get(node.name)
            self._check_owner(node.name, existing)
            if _prepare_creation(existing):
                progress(f"creating {node.name} ({size.cpus} CPU, {size.memory_mib} MiB) at {node.address}")
                instances.create(self._state, node, alias, size, self._files)
            instances.start(node.name)

        with ThreadPoolExecutor(max_workers=3) as pool:
            list(pool.map(ensure, self._state.nodes))
            # `scale-out` finishes incomplete web nodes, because only it knows their size.
            complete = [node.name for node in self._state.web if node.name in known and known[node.name].made]
            list(pool.map(instances.start, complete))
        self._write_known_hosts()

    def ensure_grid_machines(self, size: Size, progress: Progress) -> None:
        """Create and start the grid machines, if any, which host Git, builds and branch environments."""
        for machine in self._state.grid_machines:
            existing = instances.list_instances().get(machine.name)
            self._check_owner(machine.name, existing)
            if _prepare_creation(existing):
                progress(f"creating {machine.name} ({size.cpus} CPU, {size.memory_mib} MiB) at {machine.address}")
                alias = image.ensure_image(progress, image.node_image(debian.DEFAULT.name))
                instances.create(self._state, machine, alias, size, self._files)
                instances.enable_nested_lxcfs(machine.name)
                if machine != self._state.builder:
                    instances.attach_file_system(machine.name)
            instances.start(machine.name)
        self._write_known_hosts()

    def add_machine(self, name: str, size: Size) -> str:
        """Create and start the container of a node, edge or new web node, and return its address. Idempotent.

        Raises:
            GridError: An instance with this name belongs to another grid.
        """
        check_name(name, "a machine", MAX_HOST_NAME_LENGTH)
        known = self._state.nodes + self._state.edges
        node = next((node for node in known if node.name == name), None) or self._state.web_node(name)
        existing = instances.list_instances().get(name)
        self._check_owner(name, existing)
        self._state.save()
        if _prepare_creation(existing):
            alias = image.ensure_image(lambda text: None, image.node_image(self._state.release))
            instances.create(self._state, node, alias, size, self._files)
        instances.start(name)
        self._write_known_hosts()
        return node.address

    def remove_machine(self, name: str) -> None:
        """Remove the container of a node or web node; a node keeps its state entry and address.

        An instance that belongs to another grid is left alone.
        """
        existing = instances.list_instances().get(name)
        if existing is not None and existing.grid == self._state.name:
            instances.delete(name)
        self._state.web = [node for node in self._state.web if node.name != name]
        self._state.save()
        self._write_known_hosts()

    def remove(self, progress: Progress) -> None:
        for name, instance in instances.list_instances().items():
            if instance.grid == self._state.name:
                progress(f"removing {name}")
                instances.delete(name)
        for machine in self._state.members:
            instances.remove_file_system(machine.name)
        network.remove_network(self._state.bridge, self._state.subnet)

    def _check_owner(self, name: str, existing: instances.Instance | None) -> None:
        if existing is not None and existing.grid != self._state.name:
            raise GridError(f"instance {name} already exists and belongs to lab {existing.grid}")

    def _ensure_key(self) -> None:
        key = self._state.ssh_key
        if key.exists():
            return
        key.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", f"trivet lab {self._state.name}", "-f", str(key)])

    def _write_known_hosts(self) -> None:
        # Stopped machines cannot be queried, so keep their known keys.
        file = self._state.known_hosts
        known = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
        keys = dict(line.split(" ", 1) for line in known)
        running = {name for name, instance in instances.list_instances().items() if instance.state == "Running"}
        machines = self._state.machines
        keys |= {node.address: instances.host_key(node.name) for node in machines if node.name in running}
        lines = [f"{node.address} {keys[node.address]}\n" for node in machines if node.address in keys]
        file.write_text("".join(lines), encoding="utf-8")


def _prepare_creation(existing: instances.Instance | None) -> bool:
    """Delete an instance that a killed run left incomplete, and return whether one must be created."""
    if existing is not None and not existing.made:
        instances.delete(existing.name)
    return existing is None or not existing.made
