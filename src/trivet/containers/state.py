# SPDX-License-Identifier: GPL-3.0-or-later
"""The persistent state of a grid, stored as JSON in the grid's directory."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Self

from trivet.errors import GridError, InputError
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats
from trivet.node.specs import debian
from trivet.paths import labs_directory

SUBNET_PREFIX = "10.86"
FIRST_EDGE_HOST, MAX_EDGES = 6, 4
FIRST_NODE_HOST = 11
FIRST_GATEWAY_HOST = 21
FIRST_WEB_HOST = 31
LAST_WEB_HOST = 240
GRID_HOST = 251
FIRST_MEMBER_HOST = 241
MAX_GRID_MACHINES = 10
"""Maximum number of grid machines, including the first."""
MAX_GRIDS = 200
# A grid's name is the prefix of its machines' names.
MAX_GRID_NAME_LENGTH = 20
MAX_HOST_NAME_LENGTH = 63
FILE = "lab.json"
"""Also read by the inventory plugin."""


@dataclass(frozen=True, slots=True)
class GridNode:
    """A system container. ``name`` is both the instance name and the inventory host name."""

    name: str
    node_id: int
    address: str


@dataclass(slots=True)
class GridState:
    """The containers of a grid and their shared network.

    Attributes:
        index: Third octet of the subnet.
        size: Name of the node size.
        gateways: Floating addresses that move between the nodes.
        web: Containers created for web nodes; the inventory's ``web-nodes.yml`` lists those in service.
        builder: The grid machine that hosts Git and builds releases, if any.
        members: Additional grid machines for branch environments.
        edges: Containers created for edges.
        release: Debian code name of the nodes and web nodes.
    """

    name: str
    index: int
    size: str
    nodes: list[GridNode]
    gateways: list[str]
    web: list[GridNode] = field(default_factory=list)
    builder: GridNode | None = None
    release: str = debian.DEFAULT.name
    members: list[GridNode] = field(default_factory=list)
    edges: list[GridNode] = field(default_factory=list)

    @property
    def subnet(self) -> str:
        return f"{SUBNET_PREFIX}.{self.index}.0/24"

    @property
    def host_address(self) -> str:
        """This machine's address on the bridge."""
        return self.address(1)

    @property
    def bridge(self) -> str:
        """The Incus network; at most 15 characters, the kernel's limit."""
        return f"trivet{self.index}"

    @property
    def directory(self) -> Path:
        return labs_directory() / self.name

    @property
    def ssh_key(self) -> Path:
        """The private key that all nodes accept."""
        return self.directory / "ssh" / "id_ed25519"

    @property
    def known_hosts(self) -> Path:
        """File with the nodes' host keys, which are read through Incus rather than over the network."""
        return self.directory / "ssh" / "known_hosts"

    @property
    def inventory(self) -> Path:
        """The inventory directory for Ansible and ``trivet``."""
        return self.directory / "inventory"

    @property
    def machines(self) -> list[GridNode]:
        return self.nodes + self.web + self.grid_machines + self.edges

    @property
    def grid_machines(self) -> list[GridNode]:
        """The grid machines, starting with the one that hosts Git."""
        return [self.builder, *self.members] if self.builder else []

    def web_node(self, name: str) -> GridNode:
        """Return the web node with this name, adding it with the first free address if it is new."""
        taken = {node.address for node in self.web}
        for node in self.web:
            if node.name == name:
                return node
        for host in range(FIRST_WEB_HOST, LAST_WEB_HOST):
            if self.address(host) not in taken:
                node = GridNode(name, host - FIRST_GATEWAY_HOST + 1, self.address(host))
                self.web.append(node)
                return node
        raise GridError(f"lab {self.name} has no address left for {name}", f"trivet web scale-in {self.name} --web 1")

    def address(self, host: int) -> str:
        """Return the address in the subnet with this last octet."""
        return f"{SUBNET_PREFIX}.{self.index}.{host}"

    def save(self) -> None:
        self.directory.mkdir(parents=True, exist_ok=True)
        replace_file(self.directory / FILE, json.dumps(asdict(self), indent=2) + "\n")

    @classmethod
    def load(cls, name: str) -> Self:
        """Load a grid's state; raise GridError if it is missing or unreadable."""
        path = labs_directory() / name / FILE
        try:
            raw = formats.known_keys(cls, formats.LAB.checked(json.loads(path.read_text(encoding="utf-8"))))
            for kind in raw.keys() & {"nodes", "web", "members", "edges"}:
                raw[kind] = [_node(node) for node in raw[kind]]
            raw["builder"] = _node(raw["builder"]) if raw.get("builder") else None
            # State files without `release` are from versions that supported only Debian 12.
            raw.setdefault("release", debian.BOOKWORM.name)
            return cls(**raw)
        except formats.LaterFormat as error:
            raise GridError(f"{path} cannot be read: {error}") from error
        except FileNotFoundError as error:
            raise GridError(f"lab {name!r} not found ({path} does not exist)", f"trivet lab up {name}") from error
        except (ValueError, TypeError, KeyError) as error:
            raise GridError(f"{path} cannot be read: {error}", f"incus list; then rm -r {path.parent}") from error


def _node(data: dict[str, Any]) -> GridNode:
    return GridNode(**formats.known_keys(GridNode, data))


def check_name(name: str, kind: str = "a lab", max_length: int = MAX_GRID_NAME_LENGTH) -> None:
    """Raise InputError unless ``name`` is valid as a host name or host name prefix."""
    plain = name.replace("-", "")
    if not (
        plain.isascii()
        and plain.isalnum()
        and name == name.lower()
        and len(name) <= max_length
        and name[0].isalpha()
        and name[-1] != "-"
    ):
        raise InputError(
            f"{name!r} is not a valid name for {kind}: use up to {max_length} lower-case letters, "
            "digits and inner dashes"
        )


def free_index(taken: set[int]) -> int:
    """Return the lowest unused subnet index; raise GridError if none is left."""
    for index in range(1, MAX_GRIDS):
        if index not in taken:
            return index
    raise GridError("there are too many labs on this machine", "trivet lab down NAME")


def taken_indices() -> dict[str, int]:
    """Return the subnet index of each grid with a readable state, by grid name."""
    taken = {}
    for path in sorted(labs_directory().glob(f"*/{FILE}")):
        try:
            state = json.loads(path.read_text(encoding="utf-8"))
            taken[str(state["name"])] = int(state["index"])
        except (OSError, ValueError, TypeError, KeyError):
            continue
    return taken
