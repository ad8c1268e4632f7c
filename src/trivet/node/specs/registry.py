# SPDX-License-Identifier: GPL-3.0-or-later
"""The specs of all services, in display order, and queries over them."""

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
    guard,
    host,
    mesh,
    metrics,
    rabbitmq,
    redis,
    search,
    solr,
    web,
)
from trivet.node.specs.service_spec import (
    FIRST_EPHEMERAL_PORT,
    Backend,
    Peer,
    Place,
    Port,
    ServiceSpec,
    SettingValues,
    SpecValue,
)

SPECS: tuple[ServiceSpec, ...] = (
    gateway.SPEC,
    dns.SPEC,
    acme.SPEC,
    edge.SPEC,
    guard.SPEC,
    cache.SPEC,
    web.SPEC,
    application.SPEC,
    database.SPEC,
    redis.SPEC,
    search.SPEC,
    solr.SPEC,
    rabbitmq.SPEC,
    files.SPEC,
    backup.SPEC,
    metrics.SPEC,
    mesh.SPEC,
    host.SPEC,
)
SERVICES = tuple(spec.service for spec in SPECS)
DRAINABLE = tuple(spec.service for spec in SPECS if spec.drainable)
BACKENDS: dict[str, Backend] = {backend.name: backend for spec in SPECS for backend in spec.backends}
HOLDS: dict[str, Port] = {name: backend.hold for name, backend in BACKENDS.items() if backend.hold}
"""The hold port of each backend whose connections can be held."""


def service_of_unit(unit: str, terms: SettingValues) -> str:
    """Return the service that owns a unit. Units that no spec lists belong to ``host``."""
    owners = {terms.unit_name(item): spec.service for spec in SPECS for item in spec.units}
    return owners.get(unit, host.SPEC.service)


SETTINGS: dict[str, SpecValue[Any]] = {term.name: term for spec in SPECS for term in spec.terms if term.setting}


def terms_of(variables: Mapping[str, object]) -> SettingValues:
    """Read an environment's settings from its inventory variables or from ``settings`` in ``node.json``.

    Raises:
        ValueError: A setting is invalid, or two services would use the same port.
    """
    return SettingValues.of(variables, SPECS)


def terms_on(variables: Mapping[str, object], release: str | None) -> SettingValues:
    """Like :func:`terms_of`, but for a node whose Debian release may differ from the inventory's, as in an upgrade.

    Args:
        release: The codename. None if it is unknown or unsupported.
    """
    return terms_of({**variables, host.DEBIAN_RELEASE.name: release} if release else variables)


def settings_of(terms: SettingValues) -> dict[str, str | int]:
    """Return every setting by name, as a JSON value."""
    return {name: _json_value(terms, term) for name, term in SETTINGS.items()}


def immutable_settings(settings: Mapping[str, object]) -> dict[str, str]:
    """Return the settings that cannot change after the first converge, as strings."""
    return {name: str(value) for name, value in settings.items() if name in SETTINGS and not SETTINGS[name].changeable}


def differences(variables: Mapping[str, object], recorded: Mapping[str, object]) -> dict[str, tuple[str, str]]:
    """Return the immutable settings in which the inventory differs from a node, as (inventory value, node value).

    Defaults follow the node's own Debian release, because releases differ between nodes during an upgrade.

    Args:
        recorded: The settings that the node was set up with.
    """
    release = str(recorded.get(host.DEBIAN_RELEASE.name, ""))
    wanted, actual = immutable_settings(settings_of(terms_on(variables, release))), immutable_settings(recorded)
    if database.SERIES.name in variables:
        # Without a recorded series, assume that of the node's Debian release. Without a release, assume Debian 12.
        actual.setdefault(database.SERIES.name, debian.RELEASES.get(release, debian.BOOKWORM).mariadb)
    return {name: (wanted[name], value) for name, value in actual.items() if wanted[name] != value}


def enabled_services(terms: SettingValues) -> tuple[str, ...]:
    return tuple(spec.service for spec in terms.present(SPECS))


def drainable(terms: SettingValues) -> tuple[str, ...]:
    """Return the services that ``drain all`` drains. Without a balancer, the gateway moves its addresses instead."""
    balanced = terms[gateway.MODE] == gateway.BALANCER
    return tuple(service for service in DRAINABLE if balanced or service != gateway.SPEC.service)


def secrets_of(terms: SettingValues) -> tuple[str, ...]:
    """Return the secrets that the enabled services need in addition to those of every environment."""
    return tuple(name for spec in terms.present(SPECS) for name in spec.secrets)


def open_ports(terms: SettingValues, peer: Peer, protocol: str = "tcp") -> list[str]:
    """Return the ports that the firewall opens to a peer, in nftables syntax."""
    return [terms.span(port) for port in terms.ports(SPECS) if peer in port.peers and protocol in port.protocols]


def reserved_ports(terms: SettingValues) -> list[str]:
    """Return the ports to exclude from the ephemeral range, in the kernel's syntax."""
    return [terms.span(port) for port in terms.ports(SPECS) if (port.last or terms[port]) >= FIRST_EPHEMERAL_PORT]


def for_roles(terms: SettingValues) -> dict[str, Any]:
    """Build the result of the lookup plugin ``trivet.commerce.contract``.

    It has every spec value by name (port ranges in firewall syntax), and:

    - ``settings``: only the settings, for ``node.json``
    - ``backends``: the ports and the agent check request of each HAProxy backend
    - ``firewall``: the open ports, by peer and protocol
    - ``reserved_ports``: the ports to exclude from the ephemeral range
    - ``units``: the services' units, without ``.service``; ``php-fpm`` matches any version
    """
    return {
        **{term.name: _json_value(terms, term) for spec in SPECS for term in spec.terms},
        "settings": settings_of(terms),
        "backends": {
            backend.name: _backend(terms, backend) for spec in terms.present(SPECS) for backend in spec.backends
        },
        "firewall": {
            str(peer): {protocol: open_ports(terms, peer, protocol) for protocol in ("tcp", "udp")} for peer in Peer
        },
        "reserved_ports": reserved_ports(terms),
        "units": [terms.unit_name(unit) for unit in terms.units(SPECS)],
    }


def _json_value(terms: SettingValues, term: SpecValue[Any]) -> str | int:
    if isinstance(term, Port) and term.last is not None:
        return terms.span(term)
    value: Any = terms[term]
    return str(value) if isinstance(term, Place) else value


def _backend(terms: SettingValues, backend: Backend) -> dict[str, str | int]:
    ports = {"servers": backend.servers, "local": backend.local, "hold": backend.hold}
    return {"asks": backend.asks, **{name: terms[port] for name, port in ports.items() if port}}
