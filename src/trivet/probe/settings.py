# SPDX-License-Identifier: GPL-3.0-or-later
"""The target, rate and duration of a probe run."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from trivet.errors import InputError
from trivet.probe.workloads import DEFAULT, get_workload

MAXIMUM_RATE = 2000.0
MAXIMUM_DURATION = 24 * 3600.0
MAXIMUM_IN_FLIGHT = 12000


@dataclass(frozen=True, slots=True)
class ProbeSettings:
    """The settings of one run. Invalid values raise InputError.

    Attributes:
        urls: base URLs (the gateway addresses), used round-robin. The load connects to nothing else. Each name is
            resolved once, and its first address is used.
        rate: requests per second across all URLs, at most 2,000.
        duration: seconds to run the load, at most a day.
        timeout: request timeout in seconds, counted from the scheduled start.
        connect_timeout: connection timeout in seconds, including the TLS handshake.
        clients: the number of virtual clients, half of which use keep-alive. More are added while the shop is slow.
        max_in_flight: the maximum number of concurrent requests. Others wait, which counts toward their latency.
        verify_urls: each node's own URL, at which acknowledged orders are verified afterwards. Default: `urls`.
        verify_timeout: seconds to wait for the orders to replicate to every node.
        host: the Host header and TLS server name, for URLs that are IP addresses.
        insecure: do not verify certificates.
        phase: the name of the first phase.
        seed: random seed, for a repeatable request sequence.
        contract: the name of the workload.
        weights: the weight of each operation; omitted ones get 0. If empty, the workload's default mix is used.
    """

    urls: tuple[str, ...]
    rate: float = 50.0
    duration: float = 60.0
    timeout: float = 10.0
    connect_timeout: float = 5.0
    clients: int = 24
    max_in_flight: int = 500
    verify_urls: tuple[str, ...] = ()
    verify_timeout: float = 30.0
    host: str | None = None
    insecure: bool = False
    phase: str = "before"
    seed: int = 1
    contract: str = DEFAULT
    weights: Mapping[str, float] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if not self.urls:
            raise InputError("the probe needs at least one URL")
        if len(set(self.urls)) != len(self.urls):
            raise InputError("the probe's URLs must be unique")
        for url in (*self.urls, *self.verify_urls):
            _check_url(url)
        _check_range("rate", self.rate, MAXIMUM_RATE)
        _check_range("duration", self.duration, MAXIMUM_DURATION)
        _check_range("timeout", self.timeout, 600)
        _check_range("connect timeout", self.connect_timeout, 300)
        _check_range("verify timeout", self.verify_timeout, 600)
        _check_range("number of clients", self.clients, self.max_in_flight)
        _check_range("limit of in-flight requests", self.max_in_flight, MAXIMUM_IN_FLIGHT)
        known = get_workload(self.contract).weights
        if unknown := [name for name in self.weights if name not in known]:
            names = ", ".join(known)
            raise InputError(f"workload {self.contract} has no operation {unknown[0]!r}; choose from {names}")
        if not all(math.isfinite(weight) and weight >= 0 for weight in self.mix.values()):
            raise InputError("the probe's weights must be finite and not negative")
        if not sum(self.mix.values()) > 0:
            raise InputError("at least one of the probe's weights must be above zero")
        if not self.phase or (self.host is not None and not self.host.isprintable()):
            raise InputError("the probe's phase must not be empty, and its host must be printable")

    @property
    def mix(self) -> Mapping[str, float]:
        """The weight of each operation."""
        return self.weights or get_workload(self.contract).weights

    @property
    def total(self) -> int:
        """The number of requests in a complete run."""
        return max(1, math.ceil(self.rate * self.duration))


def _check_url(url: str) -> None:
    try:
        parts = urlsplit(url)
        # `.port` raises ValueError for an invalid port.
        valid = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        valid = False
    plain = url.isascii() and url.isprintable() and not set(" ,") & set(url)
    if not valid or not plain or parts.query or parts.fragment or parts.username:
        raise InputError(f"{url!r} is not a valid base URL, such as http://203.0.113.10 or https://shop.example")


def _check_range(name: str, value: float, maximum: float) -> None:
    if not 0 < value <= maximum:  # also rejects NaN
        raise InputError(f"the probe's {name} is {value:g}; it must be above 0 and at most {maximum:g}")
