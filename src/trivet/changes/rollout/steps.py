# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a node update, carried out through the agents, playbooks and the provider."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import wait
from functools import cached_property
from typing import Any

from trivet.changes.rollout.background import run_in_background
from trivet.changes.rollout.balancer import BalancerMembership
from trivet.changes.rollout.change import TAKE_OUT_STEPS, Change, Kind, Step, adds_capacity
from trivet.changes.rollout.cluster_state import (
    blocking_problems,
    broken_on_other_nodes,
    debian_releases,
    exclude_services,
    node_problems,
)
from trivet.changes.rollout.lifecycle import AgentLifecycle
from trivet.changes.rollout.priorities import CorePriorities, DedicatedCores
from trivet.changes.rollout.service_hooks import (
    AFTER_UNDRAIN_SERVICES,
    BEFORE_STOP_SERVICES,
    CATCH_UP_SERVICES,
    CLOSE_IDLE_SERVICES,
    DRAIN_EXPIRES_SECONDS,
    DRAIN_SERVICES,
    LATE_SERVICES,
    LOOK_AHEAD_SERVICES,
    SWITCHOVER_SERVICES,
    UNDO_SERVICES,
    LogFunction,
    NodeContext,
    ServiceHooks,
)
from trivet.changes.rollout.services.gateway import GatewayMove
from trivet.changes.rollout.status_cache import StatusCache
from trivet.changes.run.remote import log_roles
from trivet.errors import ChangeHalted, RemoteError, TrivetError
from trivet.machines.ansible import run_playbook
from trivet.machines.doctor import Machine, collect_facts
from trivet.machines.providers import Provider, provider_for
from trivet.machines.providers.reachable import wait_for_ssh
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.model.size import matches_size
from trivet.node.common.wait import attempts
from trivet.node.health.config import MARIADB_DIRECTORY
from trivet.node.health.findings import State
from trivet.node.services.parts import parts
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.registry import SERVICES, drainable, enabled_services
from trivet.node.status.assess import HealthReport

SETTLE_SECONDS = 60.0
# Normal requests finish within this time. After it, idle connections are closed.
QUICK_DRAIN_SECONDS = 3.0
BOOT_SECONDS = 180.0
"""A booting machine can accept one SSH connection and let the next time out."""
# A busy service, such as a large database in state transfer, gets a long timeout. A broken one gets time to start.
BUSY_TIMEOUT_SECONDS = 3600.0
BROKEN_TIMEOUT_SECONDS = 120.0
CATCH_UP_SECONDS = 20.0
STABILIZATION_SECONDS = 6.0
# Each health check costs CPU time on nodes that are serving traffic.
POLL_SECONDS = 2.0
# These steps may replace the machine or its agent, so no agent session is kept open.
STEPS_WITHOUT_SESSION = (Step.RESIZE, Step.PATCH, Step.UPGRADE, Step.REBOOT, Step.REPLACE, Step.START)

SERVICE_HOOKS = parts("hooks", ServiceHooks, "trivet.changes.rollout.services.{folder}")


def enabled_hooks(environment: Environment) -> dict[str, ServiceHooks]:
    absent = {*SERVICES} - {*enabled_services(environment.terms)}
    return {service: hooks for service, hooks in SERVICE_HOOKS.items() if service not in absent}


class Timeouts:
    """Timeouts for a health wait: long while services are busy, short while they are broken."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._since = time.monotonic()
        self._broken_since: float | None = None
        self._last = ""

    def record_failure(self, reason: str, broken: bool, what: str) -> None:
        """Record a failed health check, log its reason if it is new, and raise ChangeHalted after the timeout."""
        now, next_command = time.monotonic(), self._context.status_command
        if reason != self._last:
            self._last = reason
            self._context.tell(f"waiting: {reason}")
        self._broken_since = (self._broken_since or now) if broken else None
        if self._broken_since is not None and now - self._broken_since > BROKEN_TIMEOUT_SECONDS:
            raise ChangeHalted(f"{what} and has been broken for {BROKEN_TIMEOUT_SECONDS:.0f} s: {reason}", next_command)
        if now - self._since > BUSY_TIMEOUT_SECONDS:
            raise ChangeHalted(f"{what} after {BUSY_TIMEOUT_SECONDS:.0f} s: {reason}", next_command)


class NodeSteps:
    """The rollout steps for one node.

    Args:
        owner: id of the run, recorded with every flag that it sets.
        priorities: needed only if the nodes share cores.
    """

    def __init__(
        self,
        environment: Environment,
        nodes: Nodes,
        status_cache: StatusCache,
        node: Node,
        change: Change,
        owner: str,
        log: LogFunction,
        priorities: CorePriorities | None = None,
    ) -> None:
        self._environment = environment
        self._nodes = nodes
        self._status_cache = status_cache
        self._priorities = priorities or DedicatedCores()
        self._node = node
        self._change = change
        self._owner = owner
        self._log = log
        self._context = NodeContext(environment, nodes, node, owner, log, self._priorities)
        self._hooks = enabled_hooks(environment)
        balancer = environment.balancer
        self._has_configured = False
        self._extended_timeout = False
        self._by_agent = AgentLifecycle(self._context, change)
        self._gateway = BalancerMembership(nodes, balancer, log) if balancer else GatewayMove(nodes, owner, log)

    @cached_property
    def _provider(self) -> Provider:
        """Created lazily, since restarting services needs no provider."""
        return provider_for(self._environment, self._log)

    def _hooks_of(self, services: Sequence[str]) -> list[ServiceHooks]:
        """Return the hooks of these services in order, skipping services that the environment does not have."""
        return [self._hooks[service] for service in services if service in self._hooks]

    def apply(self, step: Step) -> None:
        self._nodes.set_session_enabled(self._node, step not in STEPS_WITHOUT_SESSION)
        if step in TAKE_OUT_STEPS and self._change.kind is Kind.REPLACE and self._is_gone():
            self._log("skipping: the machine is unreachable")
            return
        {
            Step.HAND_OVER: self.hand_over,
            Step.DRAIN: self.drain,
            Step.GATEWAY: lambda: self._gateway.leave(self._node),
            Step.STOP: self.stop,
            Step.RESIZE: self.resize,
            Step.PATCH: self.patch,
            Step.UPGRADE: self.upgrade,
            Step.REBOOT: self.reboot,
            Step.REPLACE: self.replace,
            Step.START: self.start,
            Step.GATE: self.check_readiness,
            Step.UNDRAIN: self.bring_back,
            Step.SOAK: self.stabilize,
        }[step]()

    def _is_gone(self) -> bool:
        return not self._nodes.run(self._node, ["true"]).reached

    def hand_over(self) -> None:
        """Move the database writer and the Redis primaries to another node, while new connections are held."""
        self._gateway.check_others(self._node)
        # Prefer nodes on the older release: roles can move from an older server to a newer one, but not back.
        releases = debian_releases(self._status_cache.recent())
        self._context.others.sort(key=lambda other: [*RELEASES, None].index(releases.get(other.name)))
        service_hooks = self._hooks_of(SWITCHOVER_SERVICES)
        sessions = [command for hooks in service_hooks for command in hooks.sessions]
        with self._nodes.sessions(self._environment.proxies, "proxy", *sessions):
            for hooks in service_hooks:
                hooks.hand_over(self._context)

    def drain(self) -> None:
        """Stop new traffic to the node on every proxy, run the drain hooks, and wait for requests in flight."""
        self._keep_drained()
        for hooks in self._hooks_of(DRAIN_SERVICES):
            hooks.drain(self._context)
        backends = [backend for hooks in self._hooks.values() for backend in hooks.drained_in]
        responses = self._context.every_agent(*self._wait_command("--idle-in", backends, QUICK_DRAIN_SECONDS))
        if not all(response["done"] for response in responses.values()):
            for hooks in self._hooks_of(CLOSE_IDLE_SERVICES):
                hooks.let_go(self._context)
            responses = self._context.every_agent(
                *self._wait_command("--idle-in", backends), timeout=SETTLE_SECONDS + 15
            )
        self._check_all_done(responses, f"every proxy to drain {self._node.name}")

    def _wait_command(
        self, condition: str, backends: Sequence[str], seconds: float = SETTLE_SECONDS
    ) -> tuple[str, ...]:
        """Return the agent command that waits until its proxy uses the node, or until the node is idle."""
        return ("proxy", "wait", self._node.name, condition, ",".join(backends), "--timeout", str(seconds))

    def _check_all_done(self, responses: Mapping[str, Mapping[str, Any]], what: str) -> None:
        if timed_out := [f"{name}: {response['why']}" for name, response in responses.items() if not response["done"]]:
            raise ChangeHalted(
                f"timed out after {SETTLE_SECONDS:.0f} s waiting for {what}: {'; '.join(timed_out)}",
                self._context.status_command,
            )

    def _keep_drained(self) -> None:
        """Set or renew the drain flag, so that it does not expire during a slow step."""
        self._nodes.agent(self._node, "drain", "all", "--owner", self._owner, "--expires", str(DRAIN_EXPIRES_SECONDS))

    def stop(self) -> None:
        """Stop the node's services once it no longer forwards traffic."""
        self._gateway.settle(self._node)
        # Until here clients use the node, and waiting for CPU could move its address and reset their connections.
        self._priorities.lower_node_priority(self._node.name)
        for hooks in self._hooks_of(BEFORE_STOP_SERVICES):
            hooks.before_stop(self._context)
        if not self._by_agent.attempt("stop"):
            self._playbook("rotation/stop.yml", rotation_owner=self._owner)

    def resize(self) -> None:
        self._power_off()
        self._log(f"resizing to size {self._change.size}")
        self._provider.resize(self._node, self._change.size)
        self.power_on()
        self._check_size()

    def reboot(self) -> None:
        self._power_off()
        self.power_on()

    def _power_off(self) -> None:
        self._log("stopping the machine")
        self._provider.stop(self._node)
        self._nodes.disconnect(self._node)

    def power_on(self) -> None:
        self._log("starting the machine")
        self._provider.start(self._node)

    def patch(self) -> None:
        self._playbook("rotation/patch.yml")
        machine = collect_facts(self._nodes, self._node)
        if isinstance(machine, Machine) and machine.needs_reboot:
            self._log(f"the upgraded packages require a reboot (running kernel: {machine.kernel})")
            self.reboot()

    def upgrade(self) -> None:
        self._playbook("rotation/upgrade.yml", rotation_release=self._change.release)
        self.reboot()

    def replace(self) -> None:
        if self._is_new_machine():
            self._log("keeping the machine: it is already the new one and has not been set up yet")
        else:
            self._recreate_machine()
        self._priorities.lower_node_priority(self._node.name)
        # The MAC address has changed, and peers keep the old one in their ARP caches for a few seconds.
        wait_for_ssh(self._environment, self._node)
        self._playbook("rotation/replace.yml", rotation_owner=self._owner)
        self._provider.admit(self._node)

    def _is_new_machine(self) -> bool:
        """Return whether the machine is reachable and was never set up, so that an earlier attempt created it.

        Recreating it would change its host key again, and an operator who must accept each key could never continue.
        """
        return self._nodes.run(self._node, ["test", "-e", "/etc/trivet"]).code == 1

    def _recreate_machine(self) -> None:
        machine_spec = (self._node.name, self._environment.size, self._node.address)
        # Check again: the rollout may have been resumed long after it started.
        self._provider.check_create(*machine_spec)
        self._log("deleting the machine")
        self._provider.delete(self._node)
        self._nodes.disconnect(self._node)
        self._log("creating a new machine")
        address = self._provider.create(*machine_spec)
        if address != self._node.address:
            raise ChangeHalted(
                f"the new machine for {self._node.name} has the address {address}, but its peers expect "
                f"{self._node.address}; the provider must assign that address"
            )

    def _check_size(self) -> None:
        """Halt unless the machine has the requested CPUs and memory, allowing for what the kernel reserves."""
        target = self._provider.target(self._change.size)
        query = ["sh", "-c", "nproc; awk '/MemTotal/ {print int($2 / 1024)}' /proc/meminfo"]
        for _ in attempts(BOOT_SECONDS, POLL_SECONDS):
            if (result := self._nodes.run(self._node, query)).reached:
                break
        fields = result.output.split()
        if result.code != 0 or len(fields) != 2:
            raise ChangeHalted(f"{self._node.name} did not report its CPUs and memory: {result.error or result.output}")
        cpus, memory_mib = int(fields[0]), int(fields[1])
        if not matches_size(cpus, memory_mib, target):
            raise ChangeHalted(
                f"{self._node.name} has {cpus} CPU and {memory_mib} MiB after the resize; "
                f"size {self._change.size} is {target.cpus} CPU and {target.memory_mib} MiB"
            )

    def start(self) -> None:
        """Start the services, configured for the machine's current resources."""
        if not self._by_agent.attempt("start"):
            try:
                self._playbook("rotation/start.yml", rotation_behind=list(LATE_SERVICES))
            except TrivetError as error:
                self._check_disk(error)
                raise
            self._has_configured = True
        for hooks in self._hooks_of(LOOK_AHEAD_SERVICES):
            hooks.look_ahead(self._context)

    def _check_disk(self, error: TrivetError) -> None:
        """Halt with the likely cause of an error if the disk is full. The failed service could not even log it."""
        script = 'for folder; do file=$(mktemp -p "$folder") && fallocate --length 64M "$file"; rm -f "$file"; done'
        folders = (str(MARIADB_DIRECTORY), "/var/lib/trivet")
        result = self._nodes.run(self._node, ["env", "LC_ALL=C", "sh", "-c", script, "sh", *folders])
        if full := re.search("No space left on device|Disk quota exceeded", result.error):
            raise ChangeHalted(f"the disk is full ({full[0]}): {error.message}", error.next_command) from error

    def check_readiness(self) -> None:
        """Wait until the environment is healthy, apart from this node's drain and its late-starting services.

        If another node has failed, this one is needed. Only its own problems count then, so that it returns to service
        before the rollout halts.
        """
        # Remove forwarding rules left by an interrupted run, which the health check would report.
        self._gateway.settle(self._node)
        timeouts = Timeouts(self._context)
        caught_up_at = 0.0
        full_check = True
        while True:
            if time.monotonic() - caught_up_at > CATCH_UP_SECONDS:
                self._keep_drained()
                for hooks in self._hooks_of(CATCH_UP_SERVICES):
                    hooks.catch_up(self._context)
                caught_up_at = time.monotonic()
            # The first check is a full one because it often passes, and only a full check may admit the node.
            report = exclude_services(
                self._health_report(None if full_check else self._node), LATE_SERVICES, self._node.name
            )
            lost = broken_on_other_nodes(report, self._node.name)
            problems = node_problems(report, self._node.name) if lost else blocking_problems(report, self._node.name)
            if not problems and full_check:
                if lost:
                    self._log(f"{lost[0].node} is broken: returning this node to service immediately")
                return
            full_check = not problems
            if problems:
                # Failures on the drained node itself are reported as busy ("softened").
                broken = any(item.state is State.BROKEN or item.softened for item in report.findings)
                timeouts.record_failure(problems[0], broken, f"{self._node.name} is not healthy")
                time.sleep(POLL_SECONDS)

    def _health_report(self, heal_from: Node | None = None) -> HealthReport:
        """Run a health check. If the change adds capacity, a timeout extends the timeout of the later checks."""
        report = self._status_cache.look(heal_from, self._extended_timeout).verdict
        findings = exclude_services(report, LATE_SERVICES, self._node.name).findings
        if any(item.late or item.state is State.UNKNOWN for item in findings):
            self._extended_timeout = adds_capacity(self._change)
        return report

    def bring_back(self) -> None:
        """Warm up and undrain all but the late-starting services, and wait until the node receives traffic."""
        services = [service for service in self._hooks if service not in LATE_SERVICES]
        # At the low priority set by `stop`, a warm-up could take minutes.
        self._priorities.restore_node_priority(self._node.name)
        for hooks in self._hooks_of(services):
            hooks.warm(self._context)
        self._undrain([name for name in drainable(self._environment.terms) if name not in LATE_SERVICES])
        self._wait_until_used(services)
        self._gateway.wait_back(self._node)

    def undrain(self) -> None:
        """Undrain all services and move the node's gateway address back."""
        self._undrain(["all"])
        try:
            # The node's own HAProxy already serves, so there is no need to wait for the other proxies' checks.
            self._restore_gateway()
        finally:
            self._wait_until_used([*self._hooks])

    def _undrain(self, services: Sequence[str]) -> None:
        # Restore the priority first, so that a node in service never keeps a low one if this step fails.
        self._priorities.restore_node_priority(self._node.name)
        for service in services:
            self._nodes.agent(self._node, "undrain", service)

    def _restore_gateway(self) -> None:
        try:
            self._gateway.come_home(self._node)
        except RemoteError as error:
            # keepalived has reassigned the lost node's addresses. They are corrected when it returns.
            self._log(f"not moving the gateway addresses: {error.message}")

    def _wait_until_used(self, services: Sequence[str]) -> None:
        """Wait until every proxy uses these services of the node, then run their ``used`` hooks."""
        backends = [backend for hooks in self._hooks_of(services) for backend in hooks.used_in]
        responses = self._context.reachable_agents(
            *self._wait_command("--used-in", backends), timeout=SETTLE_SECONDS + 15
        )
        self._check_all_done(responses, f"every proxy to use {self._node.name} again")
        for hooks in self._hooks_of([service for service in AFTER_UNDRAIN_SERVICES if service in services]):
            hooks.used(self._context)

    def _join_late_services(self) -> None:
        """Wait for the late-starting services, warm them up and undrain them."""
        if not self._by_agent.attempt("join"):
            self._playbook("rotation/join.yml", rotation_configured=self._has_configured)
        for hooks in self._hooks_of(LATE_SERVICES):
            hooks.warm(self._context)
        self._nodes.agent(self._node, "undrain", "all")
        self._wait_until_used(LATE_SERVICES)

    def _finish_return(self) -> None:
        """Move the gateway address back while the late services join. Both finish even if one fails."""
        gateway_move = run_in_background(self._restore_gateway)
        try:
            self._join_late_services()
        except Exception:
            wait([gateway_move])
            raise
        gateway_move.result()

    def stabilize(self) -> None:
        """Finish the node's return, and wait until the whole environment stays healthy for STABILIZATION_SECONDS."""
        checked_at = time.monotonic()
        # Finish the node's return whatever this check finds: if another node has failed, this one is needed.
        is_healthy = not blocking_problems(
            exclude_services(self._health_report(self._node), LATE_SERVICES, self._node.name), self._node.name
        )
        healthy_since = checked_at if is_healthy else None
        self._finish_return()
        timeouts = Timeouts(self._context)
        while True:
            checked_at = time.monotonic()
            # The last health check is a full one.
            is_last = healthy_since is not None and checked_at - healthy_since >= STABILIZATION_SECONDS
            report = self._health_report(None if is_last else self._node)
            problems = blocking_problems(report, drained=None)
            if problems:
                healthy_since = None
                broken = report.state is State.BROKEN
                timeouts.record_failure(problems[0], broken, f"{self._environment.name} is still unhealthy")
            elif is_last:
                return
            else:
                healthy_since = healthy_since or checked_at
            seconds_left = (
                STABILIZATION_SECONDS
                if healthy_since is None
                else max(0.0, healthy_since + STABILIZATION_SECONDS - time.monotonic())
            )
            # Skip a health check that would run just before the last one.
            time.sleep(seconds_left if seconds_left < 2 * POLL_SECONDS else POLL_SECONDS)

    def undo_drain(self) -> None:
        # Remove forwarding rules first: their target may have died in the meantime.
        self._gateway.settle(self._node)
        for hooks in self._hooks_of(UNDO_SERVICES):
            hooks.undo(self._context)
        self.undrain()

    def _playbook(self, playbook: str, **variables: object) -> None:
        run_playbook(
            self._environment,
            playbook,
            variables=variables,
            limit=[self._node.name],
            listener=log_roles(self._log),
            interruptible=False,
        )
