# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of ports, paths, settings and backends from the service specs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from trivet.node.specs.registry import BACKENDS, SERVICES, SETTINGS, SPECS
from trivet.node.specs.service_spec import Days, Limit, Listen, Name, NameBy, Peer, Place, Port, SpecValue

WHO = {
    Peer.PUBLIC: "anyone",
    Peer.NODE: "service nodes",
    Peer.CLIENT: "web nodes",
    Peer.ADMIN: "`trivet_admin_networks`",
    Peer.MONITOR: "`base_firewall_monitor_networks`",
    Peer.BALANCER: "`trivet_balancer_networks`",
}


def services() -> str:
    """List the services in the order of ``trivet status``."""
    return ", ".join(f"`{service}`" for service in SERVICES)


def ports() -> str:
    """Return a table of all ports, sorted by number."""
    service_ports = [(port, spec.service) for spec in SPECS for port in spec.all_ports]
    rows = [
        (number(port), setting(port), service, what(port), listens(port), opened(port), "yes" if web(port) else "")
        for port, service in sorted(service_ports, key=lambda item: item[0].default)
    ]
    header = ("port", "setting", "service", "purpose", "listens on", "open to", "also on web nodes")
    return table(header, rows)


def number(port: Port) -> str:
    """Format a port or port range. List the protocols unless it uses only TCP."""
    text = f"{port.default}" if port.last is None else f"{port.default}–{port.last}"
    return text if port.protocols == ("tcp",) else f"{text} ({', '.join(each.upper() for each in port.protocols)})"


def setting(term: SpecValue[int]) -> str:
    """Return the variable that overrides a value, or an empty string if the value is fixed."""
    return f"`{term.name}`" if term.setting else ""


def what(port: Port) -> str:
    """Describe the purpose of a port, and the setting that enables it."""
    return port.what if port.only is None else f"{port.what}; only with `{port.only[0].name}: {port.only[1]}`"


def listens(port: Port) -> str:
    """List the addresses that a port is bound to."""
    return ", ".join(port.listens)


def opened(port: Port) -> str:
    """List the remote peers that may connect to a port."""
    return ", ".join(WHO[peer] for peer in port.peers if peer in WHO)


def web(port: Port) -> bool:
    """Return whether a port is also open on web nodes."""
    local = port.listens == (Listen.LOCAL,) and port.only is None
    return Peer.WEB in port.peers or Peer.ADMIN in port.peers or local


def places() -> str:
    """Return a table of the paths in the service specs."""
    paths = [path for spec in SPECS for path in spec.places]
    rows = [(f"`{path.default}`", path.what, f"`{path.name}`" if path.setting else "") for path in paths]
    return table(("path", "purpose", "setting"), rows)


def backends() -> str:
    """Return a table of the HAProxy backends."""
    rows = [
        (
            f"`{backend.name}`",
            f"{backend.servers.default}",
            f"127.0.0.1:{backend.local.default}" if backend.local else "the public frontend",
            f"{backend.hold.default}" if backend.hold else "",
            f"`{backend.asks}`",
            backend.chooses,
        )
        for backend in BACKENDS.values()
    ]
    header = ("backend", "servers' port", "reached at", "hold port", "agent check", "server selection")
    return table(header, rows)


def settings() -> str:
    """Return a table of the settings in the service specs."""
    rows = [
        (f"`{name}`", default(value), kind(value), value.what, "yes" if value.changeable else "no")
        for name, value in SETTINGS.items()
    ]
    return table(("variable", "default", "type", "description", "can change later"), rows)


def default(term: SpecValue[Any]) -> str:
    """Format a setting's default. If it depends on another setting, list each case."""
    if isinstance(term, NameBy):
        return ", ".join(_value(value, other) for other, value in term.defaults.items())
    return f"`{term.default}`"


def _value(value: str | Name, other: str) -> str:
    return default(value) if isinstance(value, Name) else f"`{value}` ({other})"


def kind(term: object) -> str:
    """Describe the values that a setting accepts."""
    if isinstance(term, Name):
        return term.takes
    return {Port: "a port", Place: "an absolute path", Days: "days", Limit: "a positive integer"}.get(
        type(term), "true or false"
    )


def table(head: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """Format a Markdown table."""
    head = tuple(head)
    lines = [f"| {' | '.join(cells)} |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|" + "---|" * len(head), *lines[1:]]) + "\n"


BLOCKS: dict[str, Callable[[], str]] = {
    "services": services,
    "ports": ports,
    "paths": places,
    "backends": backends,
    "settings": settings,
}
