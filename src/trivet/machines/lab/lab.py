# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, inspect and remove labs."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from trivet.containers import Grid, GridNode, instances, machine
from trivet.containers.shell import run
from trivet.containers.state import (
    FILE,
    FIRST_EDGE_HOST,
    FIRST_GATEWAY_HOST,
    FIRST_MEMBER_HOST,
    FIRST_NODE_HOST,
    GRID_HOST,
    MAX_EDGES,
    MAX_GRID_MACHINES,
    check_name,
    free_index,
    taken_indices,
)
from trivet.errors import GridError, InputError
from trivet.machines.lab import package_cache, packet_rules
from trivet.machines.lab.balancer import balancer_configuration, balancer_of, ensure_balancer
from trivet.machines.lab.priorities import LabPriorities
from trivet.machines.lab.search_packages import ensure_search_package
from trivet.machines.lab.state import LabState
from trivet.model.balancer import ADDRESSES, NETWORKS, Checks
from trivet.model.environment import Environment
from trivet.model.package_sources import key_files, missing_series, with_key_files
from trivet.model.size import SIZES, SMALLEST_NODE_MIB, Size, size_named
from trivet.node.specs import debian, search
from trivet.node.specs.gateway import MODE
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.registry import terms_on
from trivet.paths import inventories_directory, labs_directory

Progress = Callable[[str], None]

LAB_PACKAGES = (*package_cache.PACKAGES, *packet_rules.PACKAGES)
"""The Debian packages that a lab host needs in addition to those of a grid machine."""

# Variables that are not copied from the source inventory, because the lab sets them.
LAB_MANAGED_VARIABLES = (
    ADDRESSES,
    DEBIAN_RELEASE.name,
    MODE.name,
    NETWORKS,
    "edge_origin_addresses",
    "haproxy_site_password",
    "inventory_dir",
    "inventory_file",
    "trivet_address",
    "trivet_gateway_addresses",
    "trivet_interface",
    "trivet_node_id",
    "trivet_projects",
    "trivet_provider",
    "trivet_secrets",
    "trivet_size",
    "trivet_sizing",
)


GRID_MEMORY_MIB = 4096
"""Enough for a lab's grid machine to build a small application, including the page cache."""
EDGE_SIZE = Size("edge", 1, 512)
PROJECT, PUSHER = "shop", "lab"
"""In a lab with a grid machine: the project whose ``production`` branch deploys to the lab, and its Git user."""


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """A node's container in Incus. ``state`` is, for example, running, stopped or missing."""

    name: str
    address: str
    cpus: int
    memory_mib: int
    state: str


@dataclass(frozen=True, slots=True)
class LabStatus:
    nodes: tuple[NodeStatus, ...]
    gateways: tuple[str, ...]
    urls: tuple[str, ...]


def largest_fitting_scale(*, for_magento: bool = False) -> float:
    """Return the largest scale, in steps of 0.05, at which three nodes of size 12 fit on this machine.

    Size 12 is the target of the first upscale. Memory limits are not reservations, so they may add up to three
    quarters of the machine's memory.

    Args:
        for_magento: Only the memory of size 6 must fit. Magento starts its cron groups in parallel, which uses
            1 GiB: a node with half the memory of size 6 then stops responding.
    """
    cpus = os.cpu_count() or 1
    memory_mib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") // 2**20
    target = SIZES["6" if for_magento else "12"]
    factor = min(1.0, 0.75 * memory_mib / (3 * target.memory_mib), 1.0 if for_magento else cpus / target.cpus)
    return max(0.05, int(factor * 20) / 20)


def grid_of(state: LabState) -> Grid:
    """Return a lab's grid, configured to install packages through the lab's cache."""
    return Grid(state, package_cache.client_files(state.host_address))


class Lab:
    def __init__(self, name: str) -> None:
        check_name(name)
        self.name = name

    def up(
        self,
        like: Environment,
        *,
        scale: float | None = None,
        release: str | None = None,
        grid: int = 0,
        integration: bool = False,
        balancer: bool = False,
        edges: int = 0,
        progress: Progress = lambda text: None,
    ) -> LabState:
        """Create the lab, or complete a partly created one. Existing machines are never removed.

        Args:
            like: The environment whose topology is copied.
            scale: The factor applied to node sizes; by default the largest that fits this machine.
            release: The nodes' Debian release; by default that of ``like``.
            grid: The number of grid machines.
            integration: Whether each branch pushed to a new grid machine gets its own environment.
            balancer: Give a new lab a load balancer instead of gateway addresses. Implied if ``like`` has one.
            edges: The number of edges.

        Raises:
            GridError: The lab exists with a different topology or release, or a step failed.
            InputError: The release is unknown, or there are too many grid machines or edges.
        """
        if release is not None and release not in debian.RELEASES:
            raise InputError(f"the Debian release must be {' or '.join(debian.RELEASES)}, not {release!r}")
        if release is not None and (missing := missing_series(like.variables, debian.RELEASES[release])):
            raise InputError(f"{like.inventory}: {missing.problem}", f"trivet lab up {self.name} --like {like.label}")
        if not 0 <= grid <= MAX_GRID_MACHINES:
            raise InputError(f"a lab can have up to {MAX_GRID_MACHINES} grid machines, not {grid}")
        if not 0 <= edges <= MAX_EDGES:
            raise InputError(f"a lab can have up to {MAX_EDGES} edges, not {edges}")
        balancer = balancer or like.balancer is not None
        checks = Checks.from_variables(like.variables, str(like.inventory))
        machine.prepare(progress, LAB_PACKAGES)
        state = self._desired_state(like, scale, release, balancer)
        add_grid_machines(state, grid)
        for number in range(len(state.edges), edges):
            host = FIRST_EDGE_HOST + number
            state.edges.append(GridNode(f"{self.name}-edge-{number + 1}", host, state.address(host)))
        state.save()
        for version in _search_versions(state):
            ensure_search_package(progress, version)
        containers = grid_of(state)
        containers.ensure_network()
        package_cache.start(state.host_address)
        self._restore_priorities(state)
        containers.ensure_nodes(state.node_size(state.size), progress)
        containers.ensure_grid_machines(Size("grid", os.cpu_count() or 1, GRID_MEMORY_MIB), progress)
        for edge in state.edges:
            progress(f"starting {edge.name} at {edge.address}")
            containers.add_machine(edge.name, EDGE_SIZE)
        if state.balancer:
            ensure_balancer(state, balancer_configuration([node.address for node in state.nodes], checks), progress)
        self._write_inventory(state, integration=integration)
        return state

    def down(self, progress: Progress = lambda text: None) -> None:
        """Remove the lab's instances, bridge, route, package proxy and files. Do nothing if there is no such lab."""
        directory = labs_directory() / self.name
        if not (directory / FILE).exists():
            shutil.rmtree(directory, ignore_errors=True)
            return
        state = LabState.load(self.name)
        machine.install_packages(progress, LAB_PACKAGES)
        machine.start_daemon(progress)
        package_cache.stop(state.host_address)
        packet_rules.remove_chaos(self.name, state.bridge)
        grid_of(state).remove(progress)
        shutil.rmtree(directory)

    def status(self) -> LabStatus:
        """Return the lab's current state. Raise a GridError if it does not exist or Incus is not responding."""
        state = LabState.load(self.name)
        if not machine.is_daemon_ready():
            raise GridError("the Incus daemon is not responding", f"trivet lab up {self.name}")
        containers = instances.list_instances()
        nodes = []
        for node in (*state.machines, *([balancer_of(state)] if state.balancer else [])):
            instance = containers.get(node.name)
            if instance is None:
                nodes.append(NodeStatus(node.name, node.address, 0, 0, "missing"))
            else:
                nodes.append(
                    NodeStatus(node.name, node.address, instance.cpus, instance.memory_mib, instance.state.lower())
                )
        urls = tuple(f"http://{address}/" for address in state.gateways or [state.balancer])
        return LabStatus(tuple(nodes), tuple(state.gateways), urls)

    def _desired_state(self, like: Environment, scale: float | None, release: str | None, balancer: bool) -> LabState:
        if (labs_directory() / self.name / FILE).exists():
            state = LabState.load(self.name)
            if state.like != like.name or len(state.nodes) != len(like.nodes):
                conflict = f"lab {self.name} was created like {state.like}, not like {like.name}"
            elif scale is not None and scale != state.scale:
                conflict = f"lab {self.name} has scale {state.scale:g}, which cannot be changed to {scale:g}"
            elif release is not None and release != state.release:
                conflict = f"lab {self.name} runs Debian {state.release}, which cannot be changed to {release}"
            elif balancer and not state.balancer:
                conflict = f"cannot add a balancer to lab {self.name}: it uses gateway addresses"
            else:
                return state
            raise GridError(conflict, f"trivet lab down {self.name}")
        state = LabState(
            name=self.name,
            like=like.name,
            index=free_index({index for name, index in taken_indices().items() if name != self.name}),
            scale=largest_fitting_scale(for_magento=like.probe_contract == "magento") if scale is None else scale,
            size=like.size,
            nodes=[],
            gateways=[],
            variables=_shared_variables(like),
            release=release or like.terms[DEBIAN_RELEASE],
        )
        for position, node in enumerate(like.nodes):
            name = f"{self.name}-{node.node_id}"
            state.nodes.append(GridNode(name, node.node_id, state.address(FIRST_NODE_HOST + position)))
            if not balancer:
                state.gateways.append(state.address(FIRST_GATEWAY_HOST + position))
        if balancer:
            state.balancer = balancer_of(state).address
        size = state.node_size(state.size)
        if size.memory_mib < SMALLEST_NODE_MIB:
            raise GridError(
                f"at scale {state.scale:g} a node of size {state.size} has {size.memory_mib} MiB; "
                f"the services need at least {SMALLEST_NODE_MIB} MiB",
                f"trivet lab up {self.name} --scale {SMALLEST_NODE_MIB / size_named(state.size).memory_mib:.1f}",
            )
        return state

    @staticmethod
    def _restore_priorities(state: LabState) -> None:
        """Reset the nodes' CPU priorities, which an interrupted change may have left lowered."""
        containers = instances.list_instances()
        for node in state.nodes:
            instance = containers.get(node.name)
            if instance is not None and instance.grid == state.name and instance.made:
                LabPriorities().restore_node_priority(node.name)

    def _write_inventory(self, state: LabState, *, integration: bool) -> None:
        variables = state.inventory / "group_vars" / "all"
        variables.mkdir(parents=True, exist_ok=True)
        (state.inventory / "lab.yml").write_text(
            f"---\nplugin: trivet.commerce.lab\nlab: {state.name}\n", encoding="utf-8"
        )
        common = inventories_directory() / "common" / "group_vars" / "all" / "common.yml"
        (variables / "common.yml").write_text(common.read_text(encoding="utf-8"), encoding="utf-8")
        projects = variables / "projects.yml"
        if state.builder is not None and not projects.exists():
            key = self._push_key(state)
            projects.write_text(
                "---\n# Created by `trivet lab up` and never overwritten. See docs/how-to/push.md\n"
                f"trivet_projects:\n  {PROJECT}:\n    branches: {{production: {state.name}}}\n"
                f"    integration: {str(integration).lower()}\n"
                f"    keys: [{{name: {PUSHER}, key: {key}}}]\n",
                encoding="utf-8",
            )

    @staticmethod
    def _push_key(state: LabState) -> str:
        """Return the public key that may push to the lab, generating the key pair if necessary."""
        key = state.ssh_key.with_name("push_ed25519")
        if not key.exists():
            run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", f"push to lab {state.name}", "-f", str(key)])
        fields = key.with_suffix(".pub").read_text(encoding="utf-8").split()
        return " ".join(fields[:2])


def add_grid_machines(state: LabState, count: int) -> None:
    """Add grid machines to the state until it has ``count`` of them. None is removed."""
    name = f"{state.name}-grid"
    if count and state.builder is None:
        state.builder = GridNode(name, GRID_HOST - FIRST_GATEWAY_HOST + 1, state.address(GRID_HOST))
    for number in range(len(state.grid_machines), count):
        host = FIRST_MEMBER_HOST + number - 1
        state.members.append(GridNode(f"{name}-{number + 1}", host - FIRST_GATEWAY_HOST + 1, state.address(host)))


def _search_versions(state: LabState) -> list[str]:
    """Return the OpenSearch versions of the nodes and of the Debian releases that they can be upgraded to.

    With a grid machine, include every release, because a branch's application can choose any of them.
    """
    releases = list(debian.RELEASES)
    first = 0 if state.builder else releases.index(state.release)
    versions = {debian.RELEASES[name].opensearch for name in releases[first:]}
    terms = terms_on(state.variables, state.release)
    return sorted(versions | ({terms[search.VERSION]} if terms[search.ENGINE] == "opensearch" else set()))


def _shared_variables(like: Environment) -> dict[str, Any]:
    """Return the variables to copy to the lab: all except host-specific, Ansible and lab-managed ones."""
    # A lab must not write to the real shop's backup repository. One derived from the node's address is safe.
    keeps_backups = "trivet_address" in str(like.variables.get("backup_repository"))
    return {
        key: value
        for key, value in with_key_files(like.variables, key_files(like.variables, like.inventory)).items()
        if "_" in key and not key.startswith("ansible_") and key not in LAB_MANAGED_VARIABLES
        if keeps_backups or not key.startswith("backup_")
    }
