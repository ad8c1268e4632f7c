# SPDX-License-Identifier: GPL-3.0-or-later
"""The environment model, built from an inventory and validated before anything is changed."""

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
from trivet.node.specs.gateway import ARP, BALANCER, DIRECT, MODE, PLANNED_MODES
from trivet.node.specs.registry import immutable_settings, settings_of, terms_of, terms_on
from trivet.node.specs.service_spec import SettingValues
from trivet.user_input import host, is_host, is_ipv4

SERVICE_GROUP = "trivet_nodes"
WEB_GROUP = "trivet_web"
GRID_GROUP = "trivet_grid"
EDGE_GROUP = "trivet_edge"
ALLOWED_NODE_COUNTS = (1, 3)
FIRST_WEB_NODE_ID = 11
# Web nodes in these groups are being added or removed, and are not HAProxy backends.
GROUPS_OUT_OF_SERVICE = ("trivet_web_joining", "trivet_web_leaving")


UNATTENDED_SSH = ("-o", "RemoteCommand=none", "-o", "PermitLocalCommand=no")
"""Overrides the settings of an operator's SSH client that would replace a command, or add to its output."""


@dataclass(frozen=True, slots=True)
class ExecTransport:
    """A program that runs commands in a node without SSH.

    Attributes:
        program: The program's argv. It must accept ``-t`` (terminal) or ``-T`` (none), then ``--`` and the command.
        machine: The machine that runs the program; None for the local machine.
    """

    program: tuple[str, ...]
    machine: Node | None = None

    def command(self, words: Sequence[str], *, terminal: bool) -> list[str]:
        """Return the argv that runs a command in the node. The command is quoted and passed to ``sh -c``."""
        return [*self.program, "-t" if terminal else "-T", "--", "sh", "-c", shlex.join(words)]


@dataclass(frozen=True, slots=True)
class Node:
    """One machine of an environment.

    Attributes:
        node_id: Numbered from 1; web nodes from 11. Service node N normally holds the Nth gateway address.
        address: The node's private IPv4 address.
        variables: The node's inventory variables.
        in_service: False for a web node that is being added or removed, and so is not an HAProxy backend.
        door: The transport for a node that is not reached over SSH.
    """

    name: str
    node_id: int
    address: str
    variables: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    in_service: bool = True
    door: ExecTransport | None = None

    @property
    def ssh_host(self) -> str:
        """The host name or address for SSH."""
        return str(self.variables.get("ansible_host", self.address))

    @property
    def login(self) -> str:
        """The SSH destination, ``user@host``."""
        return f"{self.variables.get('ansible_user', 'root')}@{self.ssh_host}"


@dataclass(frozen=True, slots=True)
class Environment:
    """A validated environment: one or three service nodes, and any number of web nodes.

    Attributes:
        inventory: The inventory directory or file.
        nodes: The service nodes, which run all services and are members of every cluster.
        gateways: The floating IP addresses for customers, one per service node; empty unless the mode is arp.
        domains: The shop's host names, the main one first.
        web_nodes: The nodes that run only nginx and PHP-FPM, ordered by id.
        terms: The services' settings, such as ports, paths and names.
        application: The parsed ``trivet_application``; None if the inventory defines none.
        grid: The first grid machine, which receives Git pushes; None if there is none.
        balancer: The external load balancer; None if customers connect to the gateway addresses.
        edges: The machines that cache pages in other locations. Their ``node_id`` is 0.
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
        """The addresses that customers connect to."""
        return self.balancer.addresses if self.balancer else self.gateways or (self.nodes[0].ssh_host,)

    @property
    def machines(self) -> tuple[Node, ...]:
        """Every node, service nodes first."""
        return self.nodes + self.web_nodes

    @property
    def proxies(self) -> tuple[Node, ...]:
        """The nodes whose HAProxy the application uses. Requests must be held and resumed on all of these nodes."""
        return self.nodes + tuple(node for node in self.web_nodes if node.in_service)

    @property
    def label(self) -> str:
        """The ENV argument for commands: the lab's name, or else the inventory directory's name."""
        return str(
            self.variables.get("trivet_lab") or (self.inventory if self.inventory.is_file() else self.inventory.name)
        )

    @property
    def branch(self) -> str:
        """The Magento Cloud branch name, which project files and Magento's tools use to detect production."""
        return str(self.variables.get("trivet_branch", self.name))

    @property
    def provider(self) -> str:
        """The name of the hosting provider that resizes the environment's machines."""
        return str(self.variables.get("trivet_provider", "none"))

    @property
    def lacks_backups(self) -> bool:
        """Whether this is a production environment without backups. Labs are exempt."""
        return self.branch == "production" and not self.terms[backup.ENABLED] and not self.variables.get("trivet_lab")

    @property
    def lacks_redundancy(self) -> bool:
        """Whether this is a production environment with one node."""
        return self.branch == "production" and len(self.nodes) == 1

    @property
    def domain(self) -> str:
        """The main domain, used as the host name in requests to the nodes."""
        return self.domains[0]

    @property
    def probe_contract(self) -> str | None:
        """The default workload of the probe (Trivet's load generator), if the application defines one."""
        return self.application.probe if self.application else None

    @property
    def php_source(self) -> PackageSource | None:
        """The apt repository for PHP versions that Debian does not ship; None if none is configured."""
        return package_sources.php_source(self.variables, self.inventory)

    @property
    def database_source(self) -> PackageSource | None:
        """The apt repository that supplies MariaDB; None if MariaDB comes from Debian."""
        return package_sources.database_source(self.variables, self.inventory)

    def terms_on(self, release: str) -> SettingValues:
        """Return the service settings for a node on the given Debian release, instead of the inventory's release."""
        return terms_on(self.variables, release)

    def node(self, name: str) -> Node:
        """Return a node by name, or raise an InputError."""
        for node in self.machines:
            if node.name == name:
                return node
        raise InputError(f"{self.name} has no node {name!r}; its nodes are {', '.join(n.name for n in self.machines)}")

    @classmethod
    def from_inventory(cls, listing: Mapping[str, Any], inventory: Path) -> Environment:
        """Build an environment from the output of ``ansible-inventory --list``. Raise an InputError if invalid."""
        host_variables: Mapping[str, Any] = listing.get("_meta", {}).get("hostvars", {})
        names = _hosts_of(listing, SERVICE_GROUP)
        where = str(inventory)
        if len(names) not in ALLOWED_NODE_COUNTS:
            raise InputError(
                f"{where}: group {SERVICE_GROUP} has {len(names)} nodes; it must have 1 or 3, "
                "because two lose quorum if one fails, and four tolerate no more failures than three"
            )
        nodes = tuple(
            sorted((_parse_node(name, host_variables[name], where) for name in names), key=lambda n: n.node_id)
        )
        web_nodes = _web_nodes(listing, host_variables, where)
        machines = nodes + web_nodes
        _check_node_ids(nodes, where)
        _check_machines(machines, where)
        _check_grid(listing, host_variables, machines, where)
        variables = host_variables[nodes[0].name]
        projects_of(variables.get(PROJECTS), where)
        balancer = _balancer(variables, machines, where)
        gateways = _gateways(variables, nodes, machines, where)
        size = str(_required_variable(variables, "trivet_size", where))
        size_named(size)
        terms = _service_settings(machines, where)
        _check_sources(machines, inventory)
        return cls(
            name=str(_required_variable(variables, "trivet_environment", where)),
            inventory=inventory,
            nodes=nodes,
            gateways=gateways,
            size=size,
            domains=_domains(variables, where),
            variables=variables,
            web_nodes=web_nodes,
            terms=terms,
            application=Application.from_variables(variables, where),
            grid=next((_unnumbered(name, host_variables) for name in _hosts_of(listing, GRID_GROUP)), None),
            balancer=balancer,
            edges=_edges(listing, host_variables, where),
        )


def _service_settings(machines: tuple[Node, ...], where: str) -> SettingValues:
    """Return the service settings, and check that nodes agree: a node uses its own settings to reach the others."""
    per_node = []
    for node in machines:
        try:
            per_node.append(terms_of(node.variables))
        except ValueError as error:
            raise InputError(f"{where}: {node.name}: {error}") from error
    expected = immutable_settings(settings_of(per_node[0]))
    for node, terms in zip(machines, per_node, strict=True):
        for name, value in immutable_settings(settings_of(terms)).items():
            if value != expected[name]:
                raise InputError(
                    f"{where}: {name} is {value!r} for {node.name} and {expected[name]!r} for {machines[0].name}; "
                    "it must be the same on all nodes"
                )
    return per_node[0]


def _check_sources(machines: tuple[Node, ...], inventory: Path) -> None:
    """Check that all nodes have the same package sources, so that a release finds the same packages on each."""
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


def _required_variable(variables: Mapping[str, Any], key: str, where: str) -> Any:
    if variables.get(key) in (None, ""):
        raise InputError(f"{where}: {key} is not set")
    return variables[key]


def _domains(variables: Mapping[str, Any], where: str) -> tuple[str, ...]:
    value = _required_variable(variables, "trivet_domains", where)
    if not isinstance(value, list) or not value:
        hint = _list_hint(value)
        raise InputError(
            f"{where}: trivet_domains is {value!r}; it must be a list of host names, the main one first{hint}"
        )
    domains = tuple(host(str(name)) for name in value)
    for name, domain in zip(value, domains, strict=True):
        if not is_host(domain):
            raise InputError(f"{where}: trivet_domains has {name!r}, which is not a host name like shop.example.com")
    if len(set(domains)) != len(domains):
        raise InputError(f"{where}: trivet_domains contains a duplicate")
    return domains


def _list_hint(value: Any) -> str:
    """Return an error message suffix that rewrites a string as the YAML list that was probably intended."""
    return f": [{', '.join(value.replace(',', ' ').split())}]" if isinstance(value, str) and value.strip() else ""


def _parse_address(text: Any, key: str, where: str) -> str:
    given = str(text).strip()
    try:
        return str(ipaddress.IPv4Address(given))
    except ValueError as error:
        bare = re.match(r"[\d.]+(?=[/:])", given)
        hint = f"; write {bare[0]}" if bare is not None else ""
        raise InputError(f"{where}: {key} is {text!r}, which is not an IPv4 address{hint}") from error


def _parse_node(name: str, variables: Mapping[str, Any], where: str) -> Node:
    raw = variables.get("trivet_address")
    if raw in (None, "") or "{{" in str(raw):
        raw = variables.get("ansible_host")
    if raw in (None, ""):
        # Like Ansible, fall back to the host's name as its address.
        if not is_ipv4(name):
            raise InputError(f"{where}: host {name} has neither ansible_host nor trivet_address")
        raw = name
    node_id = variables.get("trivet_node_id")
    if not isinstance(node_id, int) or node_id < 1:
        is_text = isinstance(node_id, str) and node_id.strip().isdecimal()
        hint = ", without quotes" if is_text else ""
        raise InputError(
            f"{where}: trivet_node_id of {name} is {node_id!r}; it must be 1, 2 or 3, or from 11 for a web node{hint}"
        )
    return Node(name, node_id, _parse_address(raw, f"the address of {name}", where), variables)


def _web_nodes(listing: Mapping[str, Any], host_variables: Mapping[str, Any], where: str) -> tuple[Node, ...]:
    out_of_service = {name for group in GROUPS_OUT_OF_SERVICE for name in _hosts_of(listing, group)}
    # Some inventories list a host both in trivet_web and in a child group, such as trivet_web_joining.
    names = dict.fromkeys(_hosts_of(listing, WEB_GROUP))
    nodes = [
        replace(_parse_node(name, host_variables[name], where), in_service=name not in out_of_service) for name in names
    ]
    for node in nodes:
        if node.node_id < FIRST_WEB_NODE_ID:
            raise InputError(
                f"{where}: trivet_node_id of {node.name} is {node.node_id}; web node ids start at {FIRST_WEB_NODE_ID}"
            )
    return tuple(sorted(nodes, key=lambda node: node.node_id))


def _check_machines(machines: tuple[Node, ...], where: str) -> None:
    """Check that no host is both a service node and a web node, and that addresses and ids are unique."""
    addresses: dict[str, str] = {}
    ids: dict[int, str] = {}
    names: set[str] = set()
    for node in machines:
        if node.name in names:
            raise InputError(f"{where}: {node.name} cannot be in both {SERVICE_GROUP} and {WEB_GROUP}")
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
    """Check that grid machines have unique addresses and are not nodes, as the first one has SSH keys for all nodes."""
    names = dict.fromkeys(_hosts_of(listing, GRID_GROUP))
    taken = {address: node.name for node in nodes for address in (node.address, node.ssh_host)}
    for name in names:
        if name in {node.name for node in nodes}:
            raise InputError(f"{where}: {name} is both a node and in {GRID_GROUP}; a grid machine must be separate")
        address = _grid_address(name, host_variables.get(name, {}), len(names), where)
        if address in taken:
            raise InputError(f"{where}: {taken[address]} and {name} have the same address {address}")
        taken[address] = name


def _grid_address(name: str, variables: Mapping[str, Any], machines: int, where: str) -> str:
    """Return a grid machine's address. It must be IPv4, for routing, unless the grid has only one machine."""
    raw = variables.get("trivet_address")
    if raw in (None, "") or "{{" in str(raw):
        raw = variables.get("ansible_host", name)
    return _parse_address(raw, f"trivet_address of {name}", where) if machines > 1 else str(raw)


def _unnumbered(name: str, host_variables: Mapping[str, Any]) -> Node:
    """Return a machine that has no node id, such as a grid machine or an edge."""
    variables = host_variables.get(name, {})
    return Node(name, 0, str(variables.get("ansible_host", name)), variables)


def _edges(listing: Mapping[str, Any], host_variables: Mapping[str, Any], where: str) -> tuple[Node, ...]:
    """Return the edge cache machines. An edge cannot share a machine, because its HAProxy would replace a node's."""

    groups = (SERVICE_GROUP, WEB_GROUP, GRID_GROUP)
    others = [_unnumbered(name, host_variables) for group in groups for name in _hosts_of(listing, group)]
    edges = tuple(_unnumbered(name, host_variables) for name in sorted(set(_hosts_of(listing, EDGE_GROUP))))
    for edge in edges:
        endpoint = (edge.address, edge.variables.get("ansible_port"))
        if same := [other.name for other in others if (other.address, other.variables.get("ansible_port")) == endpoint]:
            raise InputError(
                f"{where}: {edge.name} in {EDGE_GROUP} shares a machine with {same[0]}; an edge needs its own machine"
            )
        others.append(edge)
    return edges


def _check_node_ids(nodes: tuple[Node, ...], where: str) -> None:
    if [node.node_id for node in nodes] != list(range(1, len(nodes) + 1)):
        ids = ", ".join(f"{node.name}={node.node_id}" for node in nodes)
        raise InputError(f"{where}: trivet_node_id must number the nodes consecutively from 1; found {ids}")


def _gateway_mode(variables: Mapping[str, Any], where: str) -> str:
    given = variables.get(MODE.name, MODE.default)
    if given in PLANNED_MODES:
        raise InputError(
            f"{where}: {MODE.name} is {given!r}, which is not supported yet; it must be {MODE.takes}",
            f"if ARP cannot move addresses, set {MODE.name}: {BALANCER} (docs/how-to/balancer.md)",
        )
    try:
        return MODE.read(given)
    except ValueError as error:
        raise InputError(f"{where}: {error}") from error


def _balancer(variables: Mapping[str, Any], machines: tuple[Node, ...], where: str) -> Balancer | None:
    """Return the load balancer, if any. Reject address variables that the configured gateway mode does not use."""
    mode = _gateway_mode(variables, where)
    if mode != ARP and variables.get("trivet_gateway_addresses", []) != []:
        target = BALANCER_ADDRESSES if mode == BALANCER else "the node's own address"
        raise InputError(
            f"{where}: trivet_gateway_addresses is set, but {MODE.name} is {mode}, which does not use them",
            f"remove trivet_gateway_addresses; customers connect to {target}",
        )
    if mode != BALANCER:
        if variables.get(BALANCER_ADDRESSES, []) != []:
            raise InputError(
                f"{where}: {BALANCER_ADDRESSES} is set, but {MODE.name} is {mode}, which uses no balancer",
                f"set {MODE.name}: {BALANCER}, or remove {BALANCER_ADDRESSES}",
            )
        return None
    balancer = Balancer.from_variables(variables, where)
    for node in machines:
        if node.address in balancer.addresses:
            raise InputError(f"{where}: {node.address} is both in {BALANCER_ADDRESSES} and the address of {node.name}")
    return balancer


def _gateways(
    variables: Mapping[str, Any], nodes: tuple[Node, ...], machines: tuple[Node, ...], where: str
) -> tuple[str, ...]:
    mode = _gateway_mode(variables, where)
    if mode == DIRECT and len(nodes) > 1:
        raise InputError(
            f"{where}: {MODE.name} is {DIRECT}, which is for one node, but {SERVICE_GROUP} has {len(nodes)}",
            "remove the other nodes from the inventory; `trivet grow` adds them",
        )
    if mode != ARP:
        return ()
    raw = _required_variable(variables, "trivet_gateway_addresses", where)
    if not isinstance(raw, list) or len(raw) != len(nodes):
        hint = f"; write a list{_list_hint(raw)}" if isinstance(raw, str) else ""
        raise InputError(
            f"{where}: trivet_gateway_addresses needs one address for each of the {len(nodes)} nodes{hint}"
        )
    gateways = tuple(_parse_address(item, "trivet_gateway_addresses", where) for item in raw)
    if len(set(gateways)) != len(gateways):
        raise InputError(f"{where}: trivet_gateway_addresses contains a duplicate")
    for node in machines:
        if node.address in gateways:
            raise InputError(f"{where}: {node.address} is both a gateway address and the address of {node.name}")
    return gateways
