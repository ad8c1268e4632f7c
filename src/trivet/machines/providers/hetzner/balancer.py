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
    """The load balancer of an environment, which must use the gateway mode ``balancer``."""

    def __init__(self, resources: Resources, environment: Environment) -> None:
        if environment.balancer is None:
            raise InputError(
                f"{environment.inventory}: provider hetzner needs {MODE.name}: {BALANCER}; "
                "ARP cannot move addresses in Hetzner's networks"
            )
        self._resources = resources
        self._environment = environment
        self._checks = environment.balancer.checks
        self._name = resources.settings.environment

    def ensure(self, network: BoundNetwork) -> str:
        """Create the balancer if needed, attach it to the network and configure it. Return its public address."""
        settings = self._resources.settings

        def make() -> list[BoundAction]:
            response = self._resources.cloud.client.load_balancers.create(
                self._name,
                LoadBalancerType(name=settings.balancer_type),
                services=[self._service(port) for port in BALANCER_PORTS],
                labels=settings.labels,
                location=Location(name=settings.location),
            )
            return [response.action]

        def attach(balancer: BoundLoadBalancer) -> BoundAction | None:
            if any(net.network.id == network.id for net in balancer.private_net or ()):
                return None
            return balancer.attach_to_network(network, settings.address(BALANCER_HOST))

        self._resources.ensure(Kind.BALANCER, self._name, make)
        self._resources.change(f"attaching the load balancer {self._name}", Kind.BALANCER, self._name, attach)
        for port in BALANCER_PORTS:
            description = f"configuring port {port} of the load balancer {self._name}"
            self._resources.change(description, Kind.BALANCER, self._name, partial(self._ensure_service, port))
        return str(self._resources.require(Kind.BALANCER).public_net.ipv4.ip)

    def _service(self, port: int) -> LoadBalancerService:
        page = LoadBalancerHealthCheckHttp(
            self._environment.domain, BALANCER_HEALTH_PAGE.default, status_codes=["200"], tls=False
        )
        checks = self._checks
        check = LoadBalancerHealthCheck(
            "http", BALANCER_HEALTH_PORT.default, checks.interval_seconds, checks.timeout_seconds, checks.failures, page
        )
        return LoadBalancerService("tcp", port, BALANCER_PORTS[port], proxyprotocol=True, health_check=check)

    def _ensure_service(self, port: int, balancer: BoundLoadBalancer) -> BoundAction | None:
        existing = next((service for service in balancer.services or () if service.listen_port == port), None)
        if existing is None:
            return balancer.add_service(self._service(port))
        return (
            None if _health_check_settings(existing) == self._checks else balancer.update_service(self._service(port))
        )

    def add(self, server: BoundServer) -> None:
        """Add a server as a target. Hetzner removes the target when the server is deleted."""

        def add(balancer: BoundLoadBalancer) -> BoundAction | None:
            if any(target.server and target.server.id == server.id for target in balancer.targets or ()):
                return None
            return balancer.add_target(LoadBalancerTarget("server", server, use_private_ip=True))

        self._resources.change(f"adding {server.name} to the load balancer", Kind.BALANCER, self._name, add)

    def check(self) -> None:
        """Check that the balancer detects a drained node as fast as the inventory says.

        Otherwise a node would be stopped while it still receives traffic.
        """
        for service in self._resources.require(Kind.BALANCER).services or ():
            actual = _health_check_settings(service)
            if service.listen_port in BALANCER_PORTS and actual.notice_seconds > self._checks.notice_seconds:
                raise InputError(
                    f"the load balancer {self._name} needs {actual.notice_seconds} s to detect a drained node, "
                    f"but {self._environment.inventory} specifies {self._checks.notice_seconds} s",
                    f"set {INTERVAL}: {actual.interval_seconds}, {FAILURES}: {actual.failures} and {TIMEOUT}: "
                    f"{actual.timeout_seconds}; or trivet init {self._environment.label} --provider hetzner, "
                    "which reconfigures the balancer",
                )

    def wait_until_healthy(self) -> None:
        """Wait until the balancer considers every node healthy. Raise a TrivetError on timeout."""

        def uses_all() -> bool:
            states = [target.health_status or () for target in self._resources.require(Kind.BALANCER).targets or ()]
            healthy = [ports for ports in states if ports and all(port.status == "healthy" for port in ports)]
            return len(healthy) >= len(self._environment.nodes)

        description = f"the first health check of every node by the load balancer {self._name}"
        self._resources.cloud.report_progress(f"waiting for {description}")
        self._resources.cloud.wait_until(description, uses_all, 300 + self._checks.notice_seconds)


def _health_check_settings(service: LoadBalancerService) -> Checks:
    check = service.health_check
    assert check is not None
    return Checks(check.interval or 0, check.retries or 0, check.timeout or 0)
