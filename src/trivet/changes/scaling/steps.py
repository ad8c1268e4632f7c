# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a scale-out or scale-in, carried out through the provider, playbooks and the agents."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from trivet.changes.rollout.cluster_state import describe_problems
from trivet.changes.run.remote import log_roles
from trivet.changes.scaling.record import WebHost
from trivet.errors import ChangeHalted
from trivet.machines.ansible import run_playbook
from trivet.machines.providers import Provider, provider_for
from trivet.machines.providers.reachable import unlisted_node
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment, Node
from trivet.node.health.findings import Finding
from trivet.node.specs.web import NGINX_PORT

DRAIN_EXPIRES_SECONDS = 3600
DRAINED_SECONDS = 60.0
IN_FLIGHT_SECONDS = 120.0
READINESS_SECONDS = 300.0
USED_SECONDS = 60.0
HEALTHY_SECONDS = 300.0
STABILIZATION_SECONDS = 3.0
POLL_SECONDS = 0.2

LogFunction = Callable[[str, str], None]
"""Receives a progress message as (subject, text)."""


class ScalingSteps:
    """The steps for adding or removing the web nodes ``names``. ``owner`` is recorded with every flag."""

    def __init__(
        self, environment: Environment, nodes: Nodes, names: Sequence[str], owner: str, log: LogFunction
    ) -> None:
        self._environment = environment
        self._nodes = nodes
        self._names = tuple(names)
        self._changed_nodes = [node for node in environment.web_nodes if node.name in names]
        self._owner = owner
        self._log = log

    def grant_access(self) -> None:
        self._check_ssh(self._changed_nodes)
        self.update_members()

    def check_given_hosts(self, hosts: Iterable[WebHost]) -> None:
        """Check SSH access to given hosts that are not in the inventory yet."""
        machines = [(host.node_id, unlisted_node(self._environment, host.name, host.address)) for host in hosts]
        # Connections are cached by node id. Keeping the first node's id would test the first node instead.
        self._check_ssh([replace(machine, node_id=node_id) for node_id, machine in machines])

    def _check_ssh(self, machines: Iterable[Node]) -> None:
        results = self._nodes.run_on(machines, ["true"], timeout=15)
        unreachable = [f"{result.node} ({result.error})" for result in results if not result.reached]
        if unreachable:
            raise ChangeHalted(f"not reachable over SSH: {', '.join(unreachable)}")

    def update_members(self) -> None:
        """Apply the current membership to the other nodes."""
        self._playbook("web/members.yml")

    def configure(self) -> None:
        """Install and start the web tier on the new nodes."""
        self._playbook("web/configure.yml", limit=self._names)

    def check_readiness(self) -> None:
        """Wait until the new nodes are healthy and every service node can fetch real pages from them."""
        self._wait(
            lambda: self._first_problem(
                lambda item: item.node in self._names and not item.by_drain, extended_timeout=True
            ),
            READINESS_SECONDS,
            "the new nodes to be healthy",
        )
        self._wait(self._bad_page, USED_SECONDS, "real pages from the new nodes")

    def _bad_page(self) -> str:
        """Describe the first failed page request from a service node to a new node, or return an empty string."""
        application = self._environment.application
        for node in self._changed_nodes:
            # The home page, and the page of HAProxy's health check.
            for path in ("/", application.health_page) if application else ("/",):
                url = f"http://{node.address}:{self._environment.terms[NGINX_PORT]}{path}"
                command = ["curl", "-sS", "-o", "/dev/null", "-m", "10", "-w", "%{http_code}"]
                host = f"Host: {self._environment.domain}"
                for result in self._nodes.run_on(self._environment.nodes, [*command, "-H", host, url]):
                    if result.output != "200":
                        return f"{result.node} gets {result.output or result.error} for {url}"
        return ""

    def update_proxies(self) -> None:
        """Configure every HAProxy with exactly the web nodes that are in service."""
        self._playbook("web/proxies.yml")

    def enter(self) -> None:
        """Add the new nodes to every HAProxy and wait until the public ones report them as up."""
        self.update_proxies()
        self._wait(lambda: self._not_in_state({"UP"}), USED_SECONDS, "every HAProxy to use the new nodes")

    def drain(self) -> None:
        """Drain the nodes and wait for requests in flight.

        An unreachable node cannot be flagged, so every HAProxy must have marked it as down.
        """
        arguments = ["drain", "web", "--owner", self._owner, "--expires", str(DRAIN_EXPIRES_SECONDS)]
        for result in self._nodes.run_on(self._changed_nodes, ["trivet-agent", *arguments]):
            if result.code != 0:
                self._log(result.node, f"could not be drained, assuming it is down: {result.error or result.output}")
        drained_states = {"DRAIN", "DOWN", "MAINT", ""}
        self._wait(lambda: self._not_in_state(drained_states), DRAINED_SECONDS, "every HAProxy to drain the nodes")
        self._wait(self._in_flight, IN_FLIGHT_SECONDS, "requests in flight to finish")

    def _not_in_state(self, states: set[str]) -> str:
        """Describe the first HAProxy in which a node is in none of these states. A missing server has state ""."""
        for proxy, name, server in self._servers():
            if (state := server.get("state", "")) not in states:
                return f"HAProxy on {proxy} reports {name} as {state or 'missing'}"
        return ""

    def _in_flight(self) -> str:
        for proxy, name, server in self._servers():
            if sessions := server.get("sessions"):
                return f"{sessions} from {proxy} to {name}"
        return ""

    def _servers(self) -> Iterator[tuple[str, str, dict[str, Any]]]:
        """Yield each proxy and changed node, with its server in backend ``web``, which only service nodes have."""
        for proxy, response in self._nodes.agents(self._environment.nodes, "proxy", "states").items():
            servers = {item["server"]: item for item in response["servers"] if item["backend"] == "web"}
            for name in self._names:
                yield proxy, name, servers.get(name, {})

    def make(self, name: str, size: str) -> str:
        """Create a machine, or start an existing one of that name, and return its address."""
        self._log(name, f"creating a machine of size {size}")
        return self._provider(name).create(name, size)

    def remove(self, hosts: Iterable[WebHost]) -> None:
        for host in hosts:
            node = self._environment.node(host.name)
            if host.given:
                self._stop_services(node)
            else:
                self._log(host.name, "deleting the machine")
                # Unmounting releases its locks on the shared volume now, instead of when its connection times out.
                self._nodes.run(node, ["systemctl", "stop", "nginx.service", "trivet-shared.service"], timeout=60)
                self._provider(host.name).delete(node)

    def _provider(self, name: str) -> Provider:
        return provider_for(self._environment, lambda text: self._log(name, text))

    def _stop_services(self, node: Node) -> None:
        if not self._nodes.run(node, ["true"], timeout=15).reached:
            self._log(node.name, "unreachable: its services were not stopped")
            return
        self._playbook("web/stop.yml", limit=[node.name])

    def check_health(self, *, may_be_late: bool = False) -> None:
        """Wait until the environment stays healthy, ignoring web nodes that are out of service.

        Args:
            may_be_late: ignore slow responses, since the load may call for even more nodes.
        """
        out_of_service = {node.name for node in self._environment.web_nodes if not node.in_service}
        healthy_since: float | None = None

        def unhealthy() -> str:
            nonlocal healthy_since
            problem = self._first_problem(
                lambda item: item.node not in out_of_service and not (item.is_slow_page and may_be_late),
                extended_timeout=may_be_late,
            )
            healthy_since = None if problem else healthy_since or time.monotonic()
            return problem or (
                "" if healthy_since and time.monotonic() - healthy_since >= STABILIZATION_SECONDS else "stabilizing"
            )

        self._wait(unhealthy, HEALTHY_SECONDS, f"{self._environment.name} to be healthy")

    def _first_problem(self, counts: Callable[[Finding], bool], *, extended_timeout: bool) -> str:
        report = observe(self._nodes, extended_timeout=extended_timeout).verdict
        problems = describe_problems(filter(counts, report.findings))
        return problems[0] if problems else ""

    def _playbook(self, playbook: str, limit: Sequence[str] = ()) -> None:
        listener = log_roles(lambda role: self._log(", ".join(limit) or "all", role))
        run_playbook(self._environment, playbook, limit=limit, listener=listener, interruptible=False)

    def _wait(self, get_problem: Callable[[], str], seconds: float, what: str) -> None:
        """Poll until ``get_problem`` returns an empty string. Raise ChangeHalted after ``seconds``."""
        deadline = time.monotonic() + seconds
        last_logged = ""
        while problem := get_problem():
            if time.monotonic() > deadline:
                raise ChangeHalted(f"timed out after {seconds:.0f} s waiting for {what}: {problem}")
            if problem != last_logged:
                last_logged = problem
                self._log("waiting", problem)
            time.sleep(POLL_SECONDS)
