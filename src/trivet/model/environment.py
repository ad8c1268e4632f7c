# SPDX-License-Identifier: GPL-3.0-or-later
"""An environment as the inventory describes it, checked before anything is touched."""

from __future__ import annotations

import ipaddress
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.model import package_sources
from trivet.model.application import Application
from trivet.model.balancer import ADDRESSES as BALANCER_ADDRESSES
from trivet.model.balancer import Balancer
from trivet.model.package_sources import PackageSource
from trivet.model.projects import VARIABLE as PROJECTS
from trivet.model.projects import projects_of
from trivet.model.size import size_named
from trivet.node.specs import backup
from trivet.node.specs.contract import SettingValues
from trivet.node.specs.gateway import ARP, BALANCER, MODE, PLANNED_MODES
from trivet.node.specs.registry import lasting, settings_of, terms_of, terms_on
from trivet.user_input import host, is_host, is_ipv4

SERVICE_GROUP = "trivet_nodes"
WEB_GROUP = "trivet_web"
GRID_GROUP = "trivet_grid"
EDGE_GROUP = "trivet_edge"
ALLOWED_NODE_COUNTS = (1, 3)
FIRST_WEB_NODE_ID = 11
# A web node of one of these groups is in no HAProxy: it is being made, or being taken away.
GROUPS_OUT_OF_SERVICE = ("trivet_web_joining", "trivet_web_leaving")


UNATTENDED_SSH = ("-o", "RemoteCommand=none", "-o", "PermitLocalCommand=no")
"""Overrides the settings of an operator's SSH client that would replace a command, or add to its output."""


@dataclass(frozen=True, slots=True)
class ExecTransport:
    """The way into a node that has no SSH: a program that runs commands in it.

    Attributes:
        program: its words. It takes ``-t`` for a terminal or ``-T`` for none, then ``--`` and what is to be run.
        machine: whose program it is; None for this machine.
    """

    program: tuple[str, ...]
    machine: Node | None = None

    def command(self, words: Sequence[str], *, terminal: bool) -> list[str]:
        """The command of its machine that runs something in the node; the last word is a line for a shell there."""
        return [*self.program, "-t" if terminal else "-T", "--", "sh", "-c", shlex.join(words)]


@dataclass(frozen=True, slots=True)
class Node:
    """One machine of an environment.

    Attributes:
        node_id: 1-based number; the gateway address of the same number is at home on it. Web nodes have 11 and more.
        address: its own private IPv4 address.
        variables: the host's inventory variables.
        in_service: false for a web node that no HAProxy has: it is being made, or being taken away.
        door: how it is entered, when not by SSH.
    """

    name: str
    node_id: int
    address: str
    variables: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    in_service: bool = True
    door: ExecTransport | None = None

    @property
    def ssh_host(self) -> str:
        """Where SSH reaches it."""
        return str(self.variables.get("ansible_host", self.address))

    @property
    def login(self) -> str:
        """User and host of its SSH."""
        return f"{self.variables.get('ansible_user', 'root')}@{self.ssh_host}"


@dataclass(frozen=True, slots=True)
class Environment:
    """A checked environment: one or three service nodes, and any number of web nodes.

    Attributes:
        inventory: the inventory folder or file it was read from.
        nodes: the service nodes, which run everything and are members of every cluster.
        gateways: one address for each service node; none behind a balancer.
        domains: the host names that it answers to, the main one first.
        web_nodes: nodes with nginx and PHP-FPM only, by their ids.
        terms: ports, paths and names of the services.
        application: what runs on it; None when the inventory describes none.
        grid: the machine that takes pushes, the first of its group; None when the inventory has none.
        balancer: what customers come through; None where they come to the gateway addresses.
        edges: caches in other places. They are no nodes: their number is 0.
    """

    name: str
    inventory: Path
    nodes: tuple[Node, ...]
    gateways: tuple[str, ...]
    size: str
    domains: tuple[str, ...]
    variables: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    web_nodes: tuple[Node, ...] = ()
    terms: SettingValues = field(default_factory=SettingValues)
    application: Application | None = None
    grid: Node | None = None
    balancer: Balancer | None = None
    edges: tuple[Node, ...] = ()

    @property
    def public_addresses(self) -> tuple[str, ...]:
        """Where customers connect."""
        return self.balancer.addresses if self.balancer else self.gateways

    @property
    def machines(self) -> tuple[Node, ...]:
        """Every node, service nodes first."""
        return self.nodes + self.web_nodes

    @property
    def proxies(self) -> tuple[Node, ...]:
        """The nodes whose HAProxy an application uses: what is held or released must be so on all of them."""
        return self.nodes + tuple(node for node in self.web_nodes if node.in_service)

    @property
    def label(self) -> str:
        """What an operator types for ENV: the lab's name, else the inventory folder's."""
        return str(
            self.variables.get("trivet_lab") or (self.inventory if self.inventory.is_file() else self.inventory.name)
        )

    @property
    def branch(self) -> str:
        """What the platform would call it: its files and Magento's own tools know ``production`` by that name."""
        return str(self.variables.get("trivet_branch", self.name))

    @property
    def provider(self) -> str:
        """The provider that resizes its machines."""
        return str(self.variables.get("trivet_provider", "none"))

    @property
    def lacks_backups(self) -> bool:
        """Whether it is a Production without backups. A lab needs none."""
        return self.branch == "production" and not self.terms[backup.ENABLED] and not self.variables.get("trivet_lab")

    @property
    def domain(self) -> str:
        """The main domain: what nodes are asked for."""
        return self.domains[0]

    @property
    def probe_contract(self) -> str | None:
        """The contract that the probe keeps to here, if the application names one."""
        return self.application.probe if self.application else None

    @property
    def php_source(self) -> PackageSource | None:
        """The repository of other PHP versions than Debian's."""
        return package_sources.php_source(self.variables, self.inventory)

    @property
    def database_source(self) -> PackageSource | None:
        """The repository of the MariaDB series; None if it comes from Debian."""
        return package_sources.database_source(self.variables, self.inventory)

    def terms_on(self, release: str) -> SettingValues:
        """What holds on a node that runs a release of Debian, whatever the inventory says of all of them."""
        return terms_on(self.variables, release)

    def node(self, name: str) -> Node:
        """The node of a name.

        Raises:
            InputError: when there is none.
        """
        for node in self.machines:
            if node.name == name:
                return node
        raise InputError(f"{self.name} has no node {name!r}; its nodes are {', '.join(n.name for n in self.machines)}")

    @classmethod
    def from_inventory(cls, listing: Mapping[str, Any], inventory: Path) -> Environment:
        """Build and check an environment from the output of ``ansible-inventory --list``.

        Raises:
            InputError: for a node count other than 1 or 3, a repeated address, a missing or malformed value.
        """
        host_variables: Mapping[str, Any] = listing.get("_meta", {}).get("hostvars", {})
        names = _hosts_of(listing, SERVICE_GROUP)
        where = str(inventory)
        if len(names) not in ALLOWED_NODE_COUNTS:
            raise InputError(
                f"{where}: group {SERVICE_GROUP} has {len(names)} nodes; an environment has 1 or 3, "
                "since two cannot form a quorum and four survive no more than three"
            )
        nodes = tuple(sorted((_node(name, host_variables[name], where) for name in names), key=lambda n: n.node_id))
        web_nodes = _web_nodes(listing, host_variables, where)
        _check_nodes(nodes, where)
        _check_machines(nodes + web_nodes, where)
        _check_grid(listing, host_variables, nodes + web_nodes, where)
        variables = host_variables[nodes[0].name]
        projects_of(variables.get(PROJECTS), where)
        balancer = _balancer(variables, nodes + web_nodes, where)
        gateways = () if balancer else _gateways(variables, nodes, nodes + web_nodes, where)
        size = str(_required(variables, "trivet_size", where))
        size_named(size)
        terms = _terms(nodes + web_nodes, where)
        _check_sources(nodes + web_nodes, inventory)
        return cls(
            name=str(_required(variables, "trivet_environment", where)),
            inventory=inventory,
            nodes=nodes,
            gateways=gateways,
            size=size,
            domains=_domains(variables, where),
            variables=variables,
            web_nodes=web_nodes,
            terms=terms,
            application=Application.from_variables(variables, where),
            grid=_grid(listing, host_variables),
            balancer=balancer,
            edges=_edges(listing, host_variables, where),
        )


def _terms(machines: tuple[Node, ...], where: str) -> SettingValues:
    """The settings of the contracts. Every machine must have the lasting ones alike: it asks the others by its own."""
    found = []
    for node in machines:
        try:
            found.append(terms_of(node.variables))
        except ValueError as error:
            raise InputError(f"{where}: {node.name}: {error}") from error
    wanted = lasting(settings_of(found[0]))
    for node, terms in zip(machines, found, strict=True):
        for name, value in lasting(settings_of(terms)).items():
            if value != wanted[name]:
                raise InputError(
                    f"{where}: {name} is {value!r} for {node.name} and {wanted[name]!r} for {machines[0].name}; "
                    "it takes one value for all nodes"
                )
    return found[0]


def _check_sources(machines: tuple[Node, ...], inventory: Path) -> None:
    """A release must find the same packages on every node."""
    first = machines[0]
    package_sources.configured_sources(first.variables, inventory)
    for node in machines:
        for setting in package_sources.SETTINGS:
            if node.variables.get(setting) != first.variables.get(setting):
                raise InputError(
                    f"{inventory}: {setting} differs between {first.name} and {node.name}",
                    "set it once, in group_vars/all",
                )


def _hosts_of(listing: Mapping[str, Any], group: str) -> list[str]:
    section = listing.get(group, {})
    hosts = list(section.get("hosts", []))
    for child in section.get("children", []):
        hosts.extend(_hosts_of(listing, child))
    return hosts


def _required(variables: Mapping[str, Any], key: str, where: str) -> Any:
    if variables.get(key) in (None, ""):
        raise InputError(f"{where}: {key} is not set")
    return variables[key]


def _domains(variables: Mapping[str, Any], where: str) -> tuple[str, ...]:
    found = _required(variables, "trivet_domains", where)
    if not isinstance(found, list) or not found:
        hint = _as_list(found)
        raise InputError(
            f"{where}: trivet_domains is {found!r}; it takes a list of host names, the main one first{hint}"
        )
    domains = tuple(host(str(name)) for name in found)
    for name, domain in zip(found, domains, strict=True):
        if not is_host(domain):
            raise InputError(f"{where}: trivet_domains has {name!r}, which is no host name, such as shop.example.com")
    if len(set(domains)) != len(domains):
        raise InputError(f"{where}: trivet_domains names a domain twice")
    return domains


def _as_list(value: Any) -> str:
    """How a text is written as the list that was meant."""
    return f": [{', '.join(value.replace(',', ' ').split())}]" if isinstance(value, str) and value.strip() else ""


def _address(text: Any, key: str, where: str) -> str:
    given = str(text).strip()
    try:
        return str(ipaddress.IPv4Address(given))
    except ValueError as error:
        bare = re.match(r"[\d.]+(?=[/:])", given)
        hint = f"; write {bare[0]}" if bare is not None else ""
        raise InputError(f"{where}: {key} is {text!r}, which is not an IPv4 address{hint}") from error


def _node(name: str, variables: Mapping[str, Any], where: str) -> Node:
    raw = variables.get("trivet_address")
    if raw in (None, "") or "{{" in str(raw):
        raw = variables.get("ansible_host")
    if raw in (None, ""):
        # Ansible takes the name of a host for its address, too.
        if not is_ipv4(name):
            raise InputError(f"{where}: host {name} has neither ansible_host nor trivet_address")
        raw = name
    node_id = variables.get("trivet_node_id")
    if not isinstance(node_id, int) or node_id < 1:
        is_text = isinstance(node_id, str) and node_id.strip().isdecimal()
        hint = ", without quotes" if is_text else ""
        raise InputError(
            f"{where}: trivet_node_id of {name} is {node_id!r}; it takes 1, 2 or 3, for a web node 11 and more{hint}"
        )
    return Node(name, node_id, _address(raw, f"the address of {name}", where), variables)


def _web_nodes(listing: Mapping[str, Any], host_variables: Mapping[str, Any], where: str) -> tuple[Node, ...]:
    absent = {name for group in GROUPS_OUT_OF_SERVICE for name in _hosts_of(listing, group)}
    # A host is listed in the group of its state and, by some inventories, in the group of all as well.
    names = dict.fromkeys(_hosts_of(listing, WEB_GROUP))
    found = [replace(_node(name, host_variables[name], where), in_service=name not in absent) for name in names]
    for node in found:
        if node.node_id < FIRST_WEB_NODE_ID:
            raise InputError(
                f"{where}: trivet_node_id of {node.name} is {node.node_id}; web nodes have {FIRST_WEB_NODE_ID} and more"
            )
    return tuple(sorted(found, key=lambda node: node.node_id))


def _check_machines(machines: tuple[Node, ...], where: str) -> None:
    """No node may be of both kinds, and no two may have one address or id."""
    addresses: dict[str, str] = {}
    ids: dict[int, str] = {}
    names: set[str] = set()
    for node in machines:
        if node.name in names:
            raise InputError(f"{where}: {node.name} is in {SERVICE_GROUP} and in {WEB_GROUP}; a node has one kind")
        if node.address in addresses:
            raise InputError(f"{where}: {addresses[node.address]} and {node.name} have the same address {node.address}")
        if node.node_id in ids and node.node_id >= FIRST_WEB_NODE_ID:
            both = f"{ids[node.node_id]} and {node.name}"
            raise InputError(f"{where}: {both} have the same trivet_node_id {node.node_id}")
        names.add(node.name)
        addresses[node.address] = node.name
        ids[node.node_id] = node.name


def _check_grid(
    listing: Mapping[str, Any], host_variables: Mapping[str, Any], nodes: tuple[Node, ...], where: str
) -> None:
    """No machine of the grid is a node: the first holds what opens all of them. Each has an address of its own."""
    names = dict.fromkeys(_hosts_of(listing, GRID_GROUP))
    taken = {address: node.name for node in nodes for address in (node.address, node.ssh_host)}
    for name in names:
        if name in {node.name for node in nodes}:
            raise InputError(f"{where}: {name} is a node and in {GRID_GROUP}; that takes a machine of its own")
        address = _grid_address(name, host_variables.get(name, {}), len(names), where)
        if address in taken:
            raise InputError(f"{where}: {taken[address]} and {name} have the same address {address}")
        taken[address] = name


def _grid_address(name: str, variables: Mapping[str, Any], machines: int, where: str) -> str:
    """Where a machine of the grid is found. One alone may have a name; several have routes to one another."""
    raw = variables.get("trivet_address")
    if raw in (None, "") or "{{" in str(raw):
        raw = variables.get("ansible_host", name)
    return _address(raw, f"trivet_address of {name}", where) if machines > 1 else str(raw)


def _grid(listing: Mapping[str, Any], host_variables: Mapping[str, Any]) -> Node | None:
    """The machine that takes pushes. It is no node: its number is 0."""
    for name in _hosts_of(listing, GRID_GROUP):
        variables = host_variables.get(name, {})
        return Node(name, 0, str(variables.get("ansible_host", name)), variables)
    return None


def _edges(listing: Mapping[str, Any], host_variables: Mapping[str, Any], where: str) -> tuple[Node, ...]:
    """Each is a machine of its own: its HAProxy would take the place of a node's."""

    def machine(name: str) -> Node:
        variables = host_variables.get(name, {})
        return Node(name, 0, str(variables.get("ansible_host", name)), variables)

    others = [machine(name) for group in (SERVICE_GROUP, WEB_GROUP, GRID_GROUP) for name in _hosts_of(listing, group)]
    edges = tuple(map(machine, sorted(set(_hosts_of(listing, EDGE_GROUP)))))
    for edge in edges:
        place = (edge.address, edge.variables.get("ansible_port"))
        if same := [one.name for one in others if (one.address, one.variables.get("ansible_port")) == place]:
            raise InputError(f"{where}: {edge.name} of {EDGE_GROUP} is the machine of {same[0]}; it needs its own")
        others.append(edge)
    return edges


def _check_nodes(nodes: tuple[Node, ...], where: str) -> None:
    if [node.node_id for node in nodes] != list(range(1, len(nodes) + 1)):
        ids = ", ".join(f"{node.name}={node.node_id}" for node in nodes)
        raise InputError(f"{where}: trivet_node_id must number the nodes from 1 on, each once; it is {ids}")


def _mode(variables: Mapping[str, Any], where: str) -> str:
    given = variables.get(MODE.name, MODE.default)
    if given in PLANNED_MODES:
        raise InputError(
            f"{where}: {MODE.name} is {given!r}, which this Trivet does not have yet; it takes {MODE.takes}",
            f"where no address moves by ARP, set {MODE.name}: {BALANCER} (docs/how-to/balancer.md)",
        )
    try:
        return MODE.read(given)
    except ValueError as error:
        raise InputError(f"{where}: {error}") from error


def _balancer(variables: Mapping[str, Any], machines: tuple[Node, ...], where: str) -> Balancer | None:
    """The balancer of an environment that has one. Addresses of the other mode would answer nobody."""
    if _mode(variables, where) == ARP:
        if variables.get(BALANCER_ADDRESSES, []) != []:
            raise InputError(
                f"{where}: {BALANCER_ADDRESSES} is set, and {MODE.name} is {ARP}, which has no balancer",
                f"set {MODE.name}: {BALANCER}, or remove {BALANCER_ADDRESSES}",
            )
        return None
    if variables.get("trivet_gateway_addresses", []) != []:
        raise InputError(
            f"{where}: trivet_gateway_addresses is set, and {MODE.name} is {BALANCER}, where no node answers them",
            f"remove trivet_gateway_addresses; customers connect to {BALANCER_ADDRESSES}",
        )
    balancer = Balancer.from_variables(variables, where)
    for node in machines:
        if node.address in balancer.addresses:
            raise InputError(f"{where}: {node.address} is both in {BALANCER_ADDRESSES} and the address of {node.name}")
    return balancer


def _gateways(
    variables: Mapping[str, Any], nodes: tuple[Node, ...], machines: tuple[Node, ...], where: str
) -> tuple[str, ...]:
    raw = _required(variables, "trivet_gateway_addresses", where)
    if not isinstance(raw, list) or len(raw) != len(nodes):
        hint = f"; write a list{_as_list(raw)}" if isinstance(raw, str) else ""
        raise InputError(
            f"{where}: trivet_gateway_addresses needs one address for each of the {len(nodes)} nodes{hint}"
        )
    gateways = tuple(_address(item, "trivet_gateway_addresses", where) for item in raw)
    if len(set(gateways)) != len(gateways):
        raise InputError(f"{where}: trivet_gateway_addresses names an address twice")
    for node in machines:
        if node.address in gateways:
            raise InputError(f"{where}: {node.address} is both a gateway address and the address of {node.name}")
    return gateways
