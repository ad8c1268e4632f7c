# SPDX-License-Identifier: GPL-3.0-or-later
"""Tables of ports, paths, settings and backends, from the service specs."""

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
    """Every port by its number."""
    found = [(port, contract.service) for contract in SPECS for port in contract.all_ports]
    rows = [
        (number(port), setting(port), service, what(port), listens(port), opened(port), "yes" if web(port) else "")
        for port, service in sorted(found, key=lambda item: item[0].default)
    ]
    head = ("port", "setting", "service", "purpose", "listens on", "open to", "also on web nodes")
    return table(head, rows)


def number(port: Port) -> str:
    """The port or range, with its protocols where TCP is not the only one."""
    text = f"{port.default}" if port.last is None else f"{port.default}–{port.last}"
    return text if port.protocols == ("tcp",) else f"{text} ({', '.join(each.upper() for each in port.protocols)})"


def setting(term: SpecValue[int]) -> str:
    """The variable by which it is set; empty for what is fixed."""
    return f"`{term.name}`" if term.setting else ""


def what(port: Port) -> str:
    """What it is for, and in which environments."""
    return port.what if port.only is None else f"{port.what}; only with `{port.only[0].name}: {port.only[1]}`"


def listens(port: Port) -> str:
    """The addresses."""
    return ", ".join(port.listens)


def opened(port: Port) -> str:
    """Who may connect from another machine."""
    return ", ".join(WHO[peer] for peer in port.peers if peer in WHO)


def web(port: Port) -> bool:
    """Whether it is open on a web node."""
    local = port.listens == (Listen.LOCAL,) and port.only is None
    return Peer.WEB in port.peers or Peer.ADMIN in port.peers or local


def places() -> str:
    """Every path that a contract has."""
    found = [place for contract in SPECS for place in contract.places]
    rows = [(f"`{place.default}`", place.what, f"`{place.name}`" if place.setting else "") for place in found]
    return table(("path", "purpose", "setting"), rows)


def backends() -> str:
    """The backends of HAProxy."""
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
    head = ("backend", "servers' port", "reached at", "hold port", "agent check", "server selection")
    return table(head, rows)


def settings() -> str:
    """Every setting of a contract."""
    rows = [
        (f"`{name}`", default(term), kind(term), term.what, "yes" if term.changeable else "no")
        for name, term in SETTINGS.items()
    ]
    return table(("variable", "default", "type", "description", "can change later"), rows)


def default(term: SpecValue[Any]) -> str:
    """The default; by what it follows from, where that makes a difference."""
    if isinstance(term, NameBy):
        return ", ".join(_value(value, other) for other, value in term.defaults.items())
    return f"`{term.default}`"


def _value(value: str | Name, other: str) -> str:
    return default(value) if isinstance(value, Name) else f"`{value}` ({other})"


def kind(term: object) -> str:
    """What a setting takes."""
    if isinstance(term, Name):
        return term.takes
    return {Port: "a port", Place: "an absolute path", Days: "days", Limit: "a positive integer"}.get(
        type(term), "true or false"
    )


def table(head: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """A table in Markdown."""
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
