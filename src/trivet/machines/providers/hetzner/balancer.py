# SPDX-License-Identifier: GPL-3.0-or-later
"""Hetzner's load balancer in front of the service nodes: TCP with the PROXY protocol, over the private network."""

from __future__ import annotations

from functools import partial

from hcloud.actions import BoundAction
from hcloud.load_balancer_types import LoadBalancerType
from hcloud.load_balancers import (
    BoundLoadBalancer,
    LoadBalancerHealthCheck,
    LoadBalancerHealthCheckHttp,
    LoadBalancerService,
    LoadBalancerTarget,
)
from hcloud.locations import Location
from hcloud.networks import BoundNetwork
from hcloud.servers import BoundServer

from trivet.errors import InputError
from trivet.machines.providers.hetzner.resources import Kind, Resources
from trivet.machines.providers.hetzner.settings import BALANCER_HOST
from trivet.model.balancer import FAILURES, INTERVAL, TIMEOUT, Checks
from trivet.model.environment import Environment
from trivet.node.specs.gateway import BALANCER, BALANCER_HEALTH_PAGE, BALANCER_HEALTH_PORT, BALANCER_PORTS, MODE


class LoadBalancer:
    """The one of an environment.

    Raises:
        InputError: the environment has gateway addresses.
    """

    def __init__(self, things: Resources, environment: Environment) -> None:
        if environment.balancer is None:
            raise InputError(
                f"{environment.inventory}: provider hetzner needs {MODE.name}: {BALANCER}; "
                "no address moves by ARP in Hetzner's networks"
            )
        self._things = things
        self._environment = environment
        self._checks = environment.balancer.checks
        self._name = things.settings.environment

    def have(self, network: BoundNetwork) -> str:
        """Have it made, in the network, and checking as the inventory says; its public address."""
        settings = self._things.settings

        def make() -> list[BoundAction]:
            made = self._things.cloud.client.load_balancers.create(
                self._name,
                LoadBalancerType(name=settings.balancer_type),
                services=[self._service(port) for port in BALANCER_PORTS],
                labels=settings.labels,
                location=Location(name=settings.location),
            )
            return [made.action]

        def attach(balancer: BoundLoadBalancer) -> BoundAction | None:
            if any(net.network.id == network.id for net in balancer.private_net or ()):
                return None
            return balancer.attach_to_network(network, settings.address(BALANCER_HOST))

        self._things.have(Kind.BALANCER, self._name, make)
        self._things.change(f"attaching the load balancer {self._name}", Kind.BALANCER, self._name, attach)
        for port in BALANCER_PORTS:
            what = f"setting port {port} of the load balancer {self._name}"
            self._things.change(what, Kind.BALANCER, self._name, partial(self._serve, port))
        return str(self._things.need(Kind.BALANCER).public_net.ipv4.ip)

    def _service(self, port: int) -> LoadBalancerService:
        page = LoadBalancerHealthCheckHttp(
            self._environment.domain, BALANCER_HEALTH_PAGE.default, status_codes=["200"], tls=False
        )
        checks = self._checks
        check = LoadBalancerHealthCheck(
            "http", BALANCER_HEALTH_PORT.default, checks.interval_seconds, checks.timeout_seconds, checks.failures, page
        )
        return LoadBalancerService("tcp", port, BALANCER_PORTS[port], proxyprotocol=True, health_check=check)

    def _serve(self, port: int, balancer: BoundLoadBalancer) -> BoundAction | None:
        present = next((service for service in balancer.services or () if service.listen_port == port), None)
        if present is None:
            return balancer.add_service(self._service(port))
        return None if _checks_of(present) == self._checks else balancer.update_service(self._service(port))

    def add(self, server: BoundServer) -> None:
        """Have it send customers to a server. A server that is removed leaves it."""

        def add(balancer: BoundLoadBalancer) -> BoundAction | None:
            if any(target.server and target.server.id == server.id for target in balancer.targets or ()):
                return None
            return balancer.add_target(LoadBalancerTarget("server", server, use_private_ip=True))

        self._things.change(f"adding {server.name} to the load balancer", Kind.BALANCER, self._name, add)

    def check(self) -> None:
        """Refuse a balancer that is slower than the inventory says: a node would stop while it still gets customers.

        Raises:
            InputError: it is, or there is none.
        """
        for service in self._things.need(Kind.BALANCER).services or ():
            found = _checks_of(service)
            if service.listen_port in BALANCER_PORTS and found.notice_seconds > self._checks.notice_seconds:
                raise InputError(
                    f"the load balancer {self._name} needs {found.notice_seconds} s to notice that a node leaves, "
                    f"and {self._environment.inventory} says {self._checks.notice_seconds} s",
                    f"set {INTERVAL}: {found.interval_seconds}, {FAILURES}: {found.failures} and {TIMEOUT}: "
                    f"{found.timeout_seconds}; or trivet init {self._environment.label} --provider hetzner, "
                    "which sets the balancer",
                )

    def await_nodes(self) -> None:
        """Wait until it sends customers to every node.

        Raises:
            TrivetError: it does not in time.
        """

        def uses_all() -> bool:
            states = [target.health_status or () for target in self._things.need(Kind.BALANCER).targets or ()]
            healthy = [ports for ports in states if ports and all(port.status == "healthy" for port in ports)]
            return len(healthy) >= len(self._environment.nodes)

        what = f"the first check of every node by the load balancer {self._name}"
        self._things.cloud.tell(f"waiting for {what}")
        self._things.cloud.until(what, uses_all, 300 + self._checks.notice_seconds)


def _checks_of(service: LoadBalancerService) -> Checks:
    check = service.health_check
    assert check is not None
    return Checks(check.interval or 0, check.retries or 0, check.timeout or 0)
