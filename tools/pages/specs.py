# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of ports, paths, settings and backends from the service specs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from trivet.node.specs.registry import BACKENDS, SERVICES, SETTINGS, SPECS
from trivet.node.specs.service_spec import Listen, Peer, Port, SpecValue

WHO = {
    Peer.PUBLIC: "anyone",
    Peer.NODE: "service nodes",
    Peer.CLIENT: "web nodes",
    Peer.ADMIN: "`trivet_admin_networks`",
    Peer.MONITOR: "`base_firewall_monitor_networks`",
    Peer.BALANCER: "`trivet_balancer_networks`",
}
WEB_MARK = "†"


def services() -> str:
    """List the services in the order of ``trivet status``."""
    return ", ".join(f"`{service}`" for service in SERVICES)


def ports() -> str:
    """Return a table of all ports, sorted by number."""
    every_port = sorted((port for spec in SPECS for port in spec.all_ports), key=lambda port: port.default)
    rows = [
        (f"{number(port)}{WEB_MARK * web(port)}{setting(port)}", what(port), listens(port), opened(port))
        for port in every_port
    ]
    return table(("port", "purpose", "listens on", "open to"), rows)


def number(port: Port) -> str:
    """Format a port or port range. List the protocols unless it uses only TCP."""
    text = f"{port.default}" if port.last is None else f"{port.default}–{port.last}"
    return text if port.protocols == ("tcp",) else f"{text} ({', '.join(each.upper() for each in port.protocols)})"


def setting(term: SpecValue[Any]) -> str:
    """Return a suffix with the variable that overrides a value, or an empty string if the value is fixed."""
    return f" (`{term.name}`)" if term.setting else ""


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
    """List the paths in the service specs, except the temporary ones that are not sockets."""
    paths = [
        path
        for spec in SPECS
        for path in spec.places
        if not path.default.is_relative_to("/run") or path.default.suffix == ".sock"
    ]
    return "".join(f"- `{path.default}`{setting(path)}: {path.what}\n" for path in paths)


def backends() -> str:
    """Return a table of the HAProxy backends."""
    rows = [(f"`{backend.name}`", f"`{backend.asks}`", backend.chooses) for backend in BACKENDS.values()]
    return table(("backend", "agent check", "server selection"), rows)


def settings(*, changeable: bool) -> str:
    """List the settings that can change after the first converge, or those that cannot."""
    return ", ".join(f"`{name}`" for name, value in SETTINGS.items() if value.changeable == changeable)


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
    "fixed-settings": partial(settings, changeable=False),
    "changeable-settings": partial(settings, changeable=True),
}
