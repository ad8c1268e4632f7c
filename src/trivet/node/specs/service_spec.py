# SPDX-License-Identifier: GPL-3.0-or-later
"""Types for service specs, which declare a service's units, ports, paths, names and backends.

A *setting* is a spec value that an operator may override with the inventory variable of the same name, for all nodes of
an environment. All other values are fixed, because applications and clusters rely on them. :class:`SettingValues`
resolves the values for one environment.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path, PurePosixPath
from typing import Generic, TypeVar

T = TypeVar("T")


class Peer(StrEnum):
    """Who may connect to a port through the firewall."""

    PUBLIC = "public"
    """Any host, to a service node."""
    NODE = "node"
    """The service nodes, to a service node."""
    CLIENT = "client"
    """The web nodes, to a service node."""
    WEB = "web"
    """All machines of the environment, to a web node."""
    ADMIN = "admin"
    """``trivet_admin_networks``, to every machine."""
    BALANCER = "balancer"
    """``trivet_balancer_networks``, to a service node."""
    MONITOR = "monitor"
    """``base_firewall_monitor_networks``, to a service node."""


class Listen(StrEnum):
    """The addresses that a port listens on."""

    ALL = "all"
    NODE = "node"
    """The machine's own private address, ``trivet_address``."""
    LOCAL = "local"
    """127.0.0.1."""


class Machines(StrEnum):
    """Where a unit runs."""

    ALL = "all"
    """Service nodes and web nodes."""
    MEMBERS = "members"
    """The service nodes, which are the members of every cluster."""
    QUORUM = "quorum"
    """The service nodes of an environment that has more than one."""


@dataclass(frozen=True, kw_only=True)
class SpecValue(Generic[T]):
    """One named value in a service spec.

    Attributes:
        name: For a setting, the name of the inventory variable.
        what: The description for the manual, without a final period.
        setting: Whether the inventory may override it.
        changeable: Whether the setting may change after the first converge. Other settings may not, because nodes
            with different values could no longer reach each other.
    """

    name: str
    default: T
    what: str
    setting: bool = False
    changeable: bool = False

    def default_in(self, terms: SettingValues) -> T:
        """Return the default, which may depend on the environment's other settings."""
        return self.default

    def read(self, value: object) -> T:
        """Validate and convert a value from the inventory or ``node.json``. Raise ``ValueError`` if it is invalid."""
        raise NotImplementedError


@dataclass(frozen=True, kw_only=True)
class Port(SpecValue[int]):
    """A port, or the first port of a range.

    Attributes:
        last: The last port of a range.
        peers: Who may connect from another machine.
        only: A setting and the value that it must have for the port to exist. None if the port always exists.
    """

    last: int | None = None
    listens: tuple[Listen, ...]
    peers: tuple[Peer, ...] = ()
    protocols: tuple[str, ...] = ("tcp",)
    only: tuple[Name, str] | None = None

    def read(self, value: object) -> int:
        return _read_integer(self.name, value, "a port from 1 to 65535", 1, 65535)


@dataclass(frozen=True, kw_only=True)
class Place(SpecValue[Path]):
    """A file or directory on the nodes."""

    def read(self, value: object) -> Path:
        """Accept only absolute paths without spaces, because they are written into unit files."""
        if not isinstance(value, str | Path) or not re.fullmatch(r"(/[\w.+@-]+)+", str(value)):
            raise ValueError(f"{self.name} is {value!r}; it must be an absolute path without spaces")
        if ".." in PurePosixPath(value).parts:
            raise ValueError(f"{self.name} is {str(value)!r}; it must not contain '..'")
        return Path(value)


@dataclass(frozen=True, kw_only=True)
class Name(SpecValue[str]):
    """A name or a version.

    Attributes:
        pattern: A regular expression for the valid values.
        takes: A description of the valid values.
    """

    pattern: str = r"[A-Za-z0-9][\w.-]*"
    takes: str = "letters, digits, '.', '_' and '-'"

    def read(self, value: object) -> str:
        """Accept numbers too, because YAML parses a version such as 8.2 as one."""
        if isinstance(value, bool) or not isinstance(value, str | int | float):
            raise ValueError(f"{self.name} is {value!r}; it must be {self.takes}")
        if not re.fullmatch(self.pattern, str(value)):
            raise ValueError(f"{self.name} is {str(value)!r}; it must be {self.takes}")
        return str(value)


@dataclass(frozen=True, kw_only=True)
class NameBy(Name):
    """A name whose default depends on another name.

    Attributes:
        other: The name that it depends on.
        defaults: The default for each value of ``other``. A default may itself be a dependent name.
    """

    other: Name
    defaults: Mapping[str, str | Name]

    def default_in(self, terms: SettingValues) -> str:
        default = self.defaults[terms[self.other]]
        return default.default_in(terms) if isinstance(default, Name) else default


@dataclass(frozen=True, kw_only=True)
class Switch(SpecValue[bool]):
    """A boolean that enables a feature."""

    def read(self, value: object) -> bool:
        """Accept strings too, because an INI inventory has no booleans."""
        word = str(value).lower()
        if word not in ("true", "false"):
            raise ValueError(f"{self.name} is {value!r}; it must be true or false")
        return word == "true"


@dataclass(frozen=True, kw_only=True)
class Days(SpecValue[int]):
    """A duration in whole days."""

    def read(self, value: object) -> int:
        return _read_integer(self.name, value, "a number of days", 0)


@dataclass(frozen=True, kw_only=True)
class Limit(SpecValue[int]):
    """A size, a timeout or a count. Its name includes the unit."""

    def read(self, value: object) -> int:
        return _read_integer(self.name, value, "a positive integer", 1)


def _read_integer(name: str, value: object, expected: str, minimum: int, maximum: float = float("inf")) -> int:
    if isinstance(value, str) and value.isdecimal():
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int) or not minimum <= value <= maximum:
        raise ValueError(f"{name} is {value!r}; it must be {expected}")
    return value


def optional_service(name: str, what: str) -> Switch:
    """Declare the setting that enables a service. It is off by default, and may change at any time."""
    return Switch(name=name, default=False, what=what, setting=True, changeable=True)


def local_port(name: str, number: int, what: str) -> Port:
    """Declare a fixed port on 127.0.0.1."""
    return Port(name=name, default=number, what=what, listens=(Listen.LOCAL,))


def member_port(name: str, number: int, what: str) -> Port:
    """Declare a fixed port that only the other service nodes may connect to."""
    return Port(name=name, default=number, what=what, listens=(Listen.NODE,), peers=(Peer.NODE,))


FIRST_EPHEMERAL_PORT = 32768
"""The start of Linux's ephemeral port range (``net.ipv4.ip_local_port_range``)."""


@dataclass(frozen=True, kw_only=True)
class Unit:
    """A systemd unit that should run, without ``.service``. ``php-fpm`` matches any version.

    Attributes:
        only: See :class:`Port`.
    """

    name: str | Name
    machines: Machines = Machines.MEMBERS
    only: tuple[Name, str] | None = None


@dataclass(frozen=True, kw_only=True)
class Backend:
    """An HAProxy backend.

    Attributes:
        servers: The port that its servers listen on.
        asks: The request of its agent check: the service whose drain flag applies.
        chooses: A description of how a server is selected.
        local: The port on which the application reaches it on its own node.
        hold: The agent's port that accepts new connections during a hold.
        hold_limit_seconds: A hold is released automatically after this time, in case its owner has died.
        held_by_run: The hold may exceed that limit while a run has this node's lease vote.
        any_server: Any server that is up may be used, not just one primary.
    """

    name: str
    servers: Port
    asks: str
    chooses: str
    local: Port | None = None
    hold: Port | None = None
    hold_limit_seconds: float = 8.0
    held_by_run: bool = False
    any_server: bool = False


@dataclass(frozen=True, kw_only=True)
class ServiceSpec:
    """The declaration of one service.

    Attributes:
        service: Its name in the roles, ``status``, ``recover``, ``drain`` and the manual.
        drainable: Whether a node can stop accepting new work for it.
        enabled: The setting that enables it. None if it is always enabled.
        secrets: The keys of ``trivet_secrets`` that only this service needs. They are generated when it is enabled.
    """

    service: str
    units: tuple[Unit, ...] = ()
    ports: tuple[Port, ...] = ()
    places: tuple[Place, ...] = ()
    names: tuple[Name, ...] = ()
    times: tuple[Days, ...] = ()
    limits: tuple[Limit, ...] = ()
    switches: tuple[Switch, ...] = ()
    backends: tuple[Backend, ...] = ()
    drainable: bool = False
    enabled: Switch | None = None
    secrets: tuple[str, ...] = ()

    @property
    def terms(self) -> tuple[SpecValue[int] | SpecValue[Path] | SpecValue[str] | SpecValue[bool], ...]:
        """All spec values, including the backends' ports."""
        backend_ports = (port for backend in self.backends for port in (backend.local, backend.hold) if port)
        switches = (self.enabled, *self.switches) if self.enabled else self.switches
        return (*switches, *self.ports, *backend_ports, *self.places, *self.names, *self.times, *self.limits)

    @property
    def all_ports(self) -> tuple[Port, ...]:
        """All ports, including those of the backends."""
        return tuple(term for term in self.terms if isinstance(term, Port))


@dataclass(frozen=True)
class SettingValues:
    """The spec values of one environment, looked up as in ``values[redis.CACHE_PORT]``.

    Attributes:
        given: The settings that differ from their defaults, by name.
    """

    given: Mapping[str, object] = field(default_factory=dict)

    def __getitem__(self, term: SpecValue[T]) -> T:
        return term.read(self.given[term.name]) if term.name in self.given else term.default_in(self)

    @classmethod
    def of(cls, variables: Mapping[str, object], contracts: Iterable[ServiceSpec]) -> SettingValues:
        """Read the settings from inventory variables or ``node.json``.

        Raises:
            ValueError: A value is invalid, or two services would use the same port.
        """
        contracts = tuple(contracts)
        settings = {term.name: term for spec in contracts for term in spec.terms if term.setting}
        given = {name: settings[name].read(variables[name]) for name in sorted(settings.keys() & variables.keys())}
        terms = cls({name: value for name, value in given.items() if value != settings[name].default_in(cls(given))})
        terms.check_ports(terms.ports(contracts))
        return terms

    def present(self, contracts: Iterable[ServiceSpec]) -> tuple[ServiceSpec, ...]:
        """Return the specs of the enabled services."""
        return tuple(spec for spec in contracts if spec.enabled is None or self[spec.enabled])

    def ports(self, contracts: Iterable[ServiceSpec]) -> tuple[Port, ...]:
        """Return the ports that exist in this environment."""
        return tuple(port for spec in self.present(contracts) for port in spec.all_ports if self._has(port))

    def units(self, contracts: Iterable[ServiceSpec]) -> tuple[Unit, ...]:
        """Return the units that exist in this environment."""
        return tuple(unit for spec in self.present(contracts) for unit in spec.units if self._has(unit))

    def _has(self, part: Port | Unit) -> bool:
        return part.only is None or self[part.only[0]] == part.only[1]

    def unit_name(self, unit: Unit) -> str:
        """Return a unit's systemd name, which may come from a setting."""
        return unit.name if isinstance(unit.name, str) else self[unit.name]

    def numbers(self, port: Port) -> range:
        """Return the numbers of a port or port range."""
        return range(self[port], (port.last or self[port]) + 1)

    def span(self, port: Port) -> str:
        """Format a port or port range for the firewall."""
        return f"{self[port]}" if port.last is None else f"{self[port]}-{port.last}"

    def check_ports(self, ports: Iterable[Port]) -> None:
        """Raise ``ValueError`` if two ports have the same number, protocol and address."""
        taken: dict[tuple[str, Listen, int], Port] = {}
        for port in ports:
            for number in self.numbers(port):
                for binding in _bindings(port):
                    other = taken.setdefault((*binding, number), port)
                    if other is not port:
                        raise ValueError(f"{other.name} and {port.name} both use port {number}")


def _bindings(port: Port) -> Iterable[tuple[str, Listen]]:
    listens = (Listen.NODE, Listen.LOCAL) if Listen.ALL in port.listens else port.listens
    return [(protocol, listen) for protocol in port.protocols for listen in listens]
