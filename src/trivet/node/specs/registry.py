# SPDX-License-Identifier: GPL-3.0-or-later
"""All services in the order in which they are told, by their contracts alone."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.node.specs import (
    acme,
    application,
    backup,
    cache,
    database,
    debian,
    dns,
    edge,
    files,
    gateway,
    host,
    mesh,
    metrics,
    rabbitmq,
    redis,
    search,
    solr,
    web,
)
from trivet.node.specs.contract import FIRST_OUTGOING_PORT, Backend, Contract, Peer, Place, Port, SettingValues, Term

CONTRACTS: tuple[Contract, ...] = (
    gateway.CONTRACT,
    dns.CONTRACT,
    acme.CONTRACT,
    edge.CONTRACT,
    cache.CONTRACT,
    web.CONTRACT,
    application.CONTRACT,
    database.CONTRACT,
    redis.CONTRACT,
    search.CONTRACT,
    solr.CONTRACT,
    rabbitmq.CONTRACT,
    files.CONTRACT,
    backup.CONTRACT,
    metrics.CONTRACT,
    mesh.CONTRACT,
    host.CONTRACT,
)
SERVICES = tuple(contract.service for contract in CONTRACTS)
DRAINABLE = tuple(contract.service for contract in CONTRACTS if contract.drainable)
BACKENDS: dict[str, Backend] = {backend.name: backend for contract in CONTRACTS for backend in contract.backends}
HOLDS: dict[str, Port] = {name: backend.hold for name, backend in BACKENDS.items() if backend.hold}
"""Backends whose connections can be held, and the local port that stands in for them."""


def service_of_unit(unit: str, terms: SettingValues) -> str:
    """The service that a unit belongs to; what is in no contract is the machine's."""
    owners = {terms.unit_name(item): contract.service for contract in CONTRACTS for item in contract.units}
    return owners.get(unit, host.CONTRACT.service)


SETTINGS: dict[str, Term[Any]] = {term.name: term for contract in CONTRACTS for term in contract.terms if term.setting}


def terms_of(variables: Mapping[str, object]) -> SettingValues:
    """The terms of an environment, from its inventory variables or from the ``settings`` of ``node.json``.

    Raises:
        ValueError: a setting does not fit, or two services would have the same port.
    """
    return SettingValues.of(variables, CONTRACTS)


def terms_on(variables: Mapping[str, object], release: str | None) -> SettingValues:
    """The terms that hold on a node which runs a release of Debian, whatever the inventory says of all nodes.

    In the middle of an upgrade the nodes of an environment differ in it, and in all that follows from it.

    Args:
        release: its name; None where the node did not say, or has none that nodes may have.

    Raises:
        ValueError: as for :func:`terms_of`.
    """
    return terms_of({**variables, host.DEBIAN_RELEASE.name: release} if release else variables)


def settings_of(terms: SettingValues) -> dict[str, str | int]:
    """The value of every setting by its name, as JSON and Ansible have it."""
    return {name: _plain(terms, term) for name, term in SETTINGS.items()}


def lasting(settings: Mapping[str, object]) -> dict[str, str]:
    """Those that may not be changed in an environment that is set up, as text."""
    return {name: str(value) for name, value in settings.items() if name in SETTINGS and not SETTINGS[name].changeable}


def differences(variables: Mapping[str, object], recorded: Mapping[str, object]) -> dict[str, tuple[str, str]]:
    """The lasting settings in which an inventory differs from a node: the inventory's value, then the node's.

    The node's Debian release counts, because nodes differ in it during an upgrade.

    Args:
        recorded: the settings that the node was set up with.
    """
    release = str(recorded.get(host.DEBIAN_RELEASE.name, ""))
    wanted, actual = lasting(settings_of(terms_on(variables, release))), lasting(recorded)
    if database.SERIES.name in variables:
        # A node that records no series has its Debian's, and one that records no release has Debian 12.
        actual.setdefault(database.SERIES.name, debian.RELEASES.get(release, debian.BOOKWORM).mariadb)
    return {name: (wanted[name], value) for name, value in actual.items() if wanted[name] != value}


def present(terms: SettingValues) -> tuple[str, ...]:
    """The services that the environment has, in the order in which they are told."""
    return tuple(contract.service for contract in terms.present(CONTRACTS))


def drainable(terms: SettingValues) -> tuple[str, ...]:
    """What ``drain all`` drains. A gateway can be drained only behind a balancer: addresses are moved instead."""
    balanced = terms[gateway.MODE] == gateway.BALANCER
    return tuple(service for service in DRAINABLE if balanced or service != gateway.CONTRACT.service)


def secrets_of(terms: SettingValues) -> tuple[str, ...]:
    """The secrets that a service of the environment needs, beside those that every environment has."""
    return tuple(name for contract in terms.present(CONTRACTS) for name in contract.secrets)


def opened(terms: SettingValues, peer: Peer, protocol: str = "tcp") -> list[str]:
    """The ports that the firewall opens to somebody, as nftables writes them, in the order of the contracts."""
    return [terms.span(port) for port in terms.ports(CONTRACTS) if peer in port.peers and protocol in port.protocols]


def reserved(terms: SettingValues) -> list[str]:
    """The ports that no outgoing connection may take, as the kernel writes them."""
    return [terms.span(port) for port in terms.ports(CONTRACTS) if (port.last or terms[port]) >= FIRST_OUTGOING_PORT]


def for_roles(terms: SettingValues) -> dict[str, Any]:
    """Everything that a role may ask for, as the lookup plugin ``trivet.commerce.contract`` gives it.

    Every term by its name (a range of ports as the firewall writes it), and

    - ``settings``: the settings alone, for ``node.json``
    - ``backends``: by name, the ports of a backend of HAProxy and what its agent check asks about
    - ``firewall``: by peer and protocol, the ports that are open
    - ``reserved_ports``: those that no outgoing connection may take
    - ``units``: the units of the services, without ``.service``; ``php-fpm`` stands for any version
    """
    return {
        **{term.name: _plain(terms, term) for contract in CONTRACTS for term in contract.terms},
        "settings": settings_of(terms),
        "backends": {
            backend.name: _backend(terms, backend)
            for contract in terms.present(CONTRACTS)
            for backend in contract.backends
        },
        "firewall": {str(peer): {each: opened(terms, peer, each) for each in ("tcp", "udp")} for peer in Peer},
        "reserved_ports": reserved(terms),
        "units": [terms.unit_name(unit) for unit in terms.units(CONTRACTS)],
    }


def _plain(terms: SettingValues, term: Term[Any]) -> str | int:
    if isinstance(term, Port) and term.last is not None:
        return terms.span(term)
    value: Any = terms[term]
    return str(value) if isinstance(term, Place) else value


def _backend(terms: SettingValues, backend: Backend) -> dict[str, str | int]:
    ports = {"servers": backend.servers, "local": backend.local, "hold": backend.hold}
    return {"asks": backend.asks, **{name: terms[port] for name, port in ports.items() if port}}
