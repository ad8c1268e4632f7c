# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a node update, carried out through the agents, playbooks and the provider."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from concurrent.futures import wait
from functools import cached_property
from typing import Any

from trivet.changes.rollout.background import meanwhile
from trivet.changes.rollout.balancer import BalancerTurn
from trivet.changes.rollout.change import TAKES_OUT, Change, Kind, Step
from trivet.changes.rollout.cluster_state import apart_from, blocking, others_broken, own_blocking, releases_of
from trivet.changes.rollout.priorities import CorePriorities, OwnCores
from trivet.changes.rollout.service_hooks import (
    BEFORE_STOP,
    BEHIND,
    CATCH_UP,
    DRAIN,
    DRAIN_EXPIRES_SECONDS,
    HAND_OVER,
    LET_GO,
    LOOK_AHEAD,
    UNDO,
    USED,
    NodeContext,
    ServiceHooks,
    Tell,
)
from trivet.changes.rollout.services.gateway import GatewayMove
from trivet.changes.rollout.status_cache import StatusCache
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.ansible import PlaybookEvent, run_playbook
from trivet.machines.doctor import Machine, look_at
from trivet.machines.providers import Provider, provider_for
from trivet.machines.providers.reachable import wait_for_ssh
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.model.size import is_of_size
from trivet.node.health.findings import State
from trivet.node.services.parts import parts
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.registry import SERVICES, drainable, present
from trivet.node.status.assess import HealthReport

SETTLE_SECONDS = 60.0
# Normal requests finish within this time. After it, idle connections are closed.
QUICK_SECONDS = 3.0
BOOT_SECONDS = 180.0
"""A booting machine can accept one SSH connection and let the next time out."""
# A busy service, such as a large database in state transfer, gets a long timeout. A broken one gets time to start.
GATE_SECONDS = 3600.0
BROKEN_SECONDS = 120.0
CATCH_UP_SECONDS = 20.0
SOAK_SECONDS = 6.0
# Each health check costs CPU time on nodes that are serving traffic.
LOOK_SECONDS = 2.0
# These steps may replace the machine or its agent, so no agent session is kept open.
AGENT_EXCHANGED = (Step.RESIZE, Step.PATCH, Step.UPGRADE, Step.REBOOT, Step.REPLACE, Step.START)

SERVICE_HOOKS = parts("hooks", ServiceHooks, "trivet.changes.rollout.services.{folder}")


class Timeouts:
    """Timeouts for a health wait: long while services are busy, short while they are broken."""

    def __init__(self, tell: Tell) -> None:
        self._tell = tell
        self._since = time.monotonic()
        self._broken_since: float | None = None
        self._last = ""

    def spend(self, reason: str, broken: bool, what: str, next_command: str) -> None:
        """Record a failed health check, log its reason if it is new, and raise ChangeHalted after the timeout."""
        now = time.monotonic()
        if reason != self._last:
            self._last = reason
            self._tell(f"waiting: {reason}")
        self._broken_since = (self._broken_since or now) if broken else None
        if self._broken_since is not None and now - self._broken_since > BROKEN_SECONDS:
            raise ChangeHalted(f"{what} and has been broken for {BROKEN_SECONDS:.0f} s: {reason}", next_command)
        if now - self._since > GATE_SECONDS:
            raise ChangeHalted(f"{what} after {GATE_SECONDS:.0f} s: {reason}", next_command)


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
        looks: StatusCache,
        node: Node,
        change: Change,
        owner: str,
        tell: Tell,
        priorities: CorePriorities | None = None,
    ) -> None:
        self._environment = environment
        self._nodes = nodes
        self._looks = looks
        self._priorities = priorities or OwnCores()
        self._node = node
        self._change = change
        self._owner = owner
        self._tell = tell
        self._on = NodeContext(environment, nodes, node, owner, tell, self._priorities)
        absent = {*SERVICES} - {*present(environment.terms)}
        self._turns = {service: hooks for service, hooks in SERVICE_HOOKS.items() if service not in absent}
        balancer = environment.balancer
        self._has_configured = False
        self._gateway = BalancerTurn(nodes, balancer, tell) if balancer else GatewayMove(nodes, owner, tell)

    @cached_property
    def _provider(self) -> Provider:
        """Created lazily, since restarting services needs no provider."""
        return provider_for(self._environment, self._tell)

    def _of(self, services: Sequence[str]) -> list[ServiceHooks]:
        """Return the hooks of these services in order, skipping services that the environment does not have."""
        return [self._turns[service] for service in services if service in self._turns]

    def apply(self, step: Step) -> None:
        self._nodes.want_session(self._node, step not in AGENT_EXCHANGED)
        if step in TAKES_OUT and self._change.kind is Kind.REPLACE and self._is_gone():
            self._tell("skipping: the machine is unreachable")
            return
        {
            Step.HAND_OVER: self.hand_over,
            Step.DRAIN: self.drain,
            Step.GATEWAY: self.move_gateways_away,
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
        releases = releases_of(self._looks.recent())
        self._on.others.sort(key=lambda other: [*RELEASES, None].index(releases.get(other.name)))
        service_hooks = self._of(HAND_OVER)
        sessions = [command for hooks in service_hooks for command in hooks.sessions]
        with self._nodes.sessions(self._environment.proxies, "proxy", *sessions):
            for hooks in service_hooks:
                hooks.hand_over(self._on)

    def drain(self) -> None:
        """Stop new traffic to the node on every proxy, run the drain hooks, and wait for requests in flight."""
        self._keep_drained()
        for hooks in self._of(DRAIN):
            hooks.drain(self._on)
        backends = [backend for hooks in self._turns.values() for backend in hooks.drained_in]
        responses = self._on.every_agent(*self._until("--idle-in", backends, QUICK_SECONDS))
        if not all(response["done"] for response in responses.values()):
            for hooks in self._of(LET_GO):
                hooks.let_go(self._on)
            responses = self._on.every_agent(*self._until("--idle-in", backends), timeout=SETTLE_SECONDS + 15)
        self._all_done(responses, f"every proxy to drain {self._node.name}")
        self._priorities.lower_node_priority(self._node.name)

    def _until(self, aim: str, backends: Sequence[str], seconds: float = SETTLE_SECONDS) -> tuple[str, ...]:
        """Return the agent command that waits until its proxy uses the node, or until the node is idle."""
        return ("proxy", "wait", self._node.name, aim, ",".join(backends), "--timeout", str(seconds))

    def _all_done(self, answers: Mapping[str, Mapping[str, Any]], what: str) -> None:
        if timed_out := [f"{name}: {response['why']}" for name, response in answers.items() if not response["done"]]:
            raise ChangeHalted(
                f"timed out after {SETTLE_SECONDS:.0f} s waiting for {what}: {'; '.join(timed_out)}",
                self._on.status_command,
            )

    def _keep_drained(self) -> None:
        """Set or renew the drain flag, so that it does not expire during a slow step."""
        self._nodes.agent(self._node, "drain", "all", "--owner", self._owner, "--expires", str(DRAIN_EXPIRES_SECONDS))

    def move_gateways_away(self) -> None:
        """Move the node's gateway addresses away, or wait for it to leave the load balancer."""
        self._gateway.leave(self._node)

    def stop(self) -> None:
        """Stop the node's services once it no longer forwards traffic."""
        self._gateway.settle(self._node)
        for hooks in self._of(BEFORE_STOP):
            hooks.before_stop(self._on)
        self._playbook("rotation/stop.yml", rotation_owner=self._owner)

    def resize(self) -> None:
        self._power_off()
        self._tell(f"resizing to size {self._change.size}")
        self._provider.resize(self._node, self._change.size)
        self._tell("starting the machine")
        self._provider.start(self._node)
        self._check_size()

    def reboot(self) -> None:
        self._power_off()
        self.power_on()

    def _power_off(self) -> None:
        self._tell("stopping the machine")
        self._provider.stop(self._node)
        self._nodes.hang_up(self._node)

    def power_on(self) -> None:
        self._tell("starting the machine")
        self._provider.start(self._node)

    def patch(self) -> None:
        """Upgrade the node's packages, and reboot if one of them requires it."""
        self._playbook("rotation/patch.yml")
        machine = look_at(self._nodes, self._node)
        if isinstance(machine, Machine) and machine.waits_for_reboot:
            self._tell(f"the upgraded packages require a reboot (running kernel: {machine.kernel})")
            self.reboot()

    def upgrade(self) -> None:
        self._playbook("rotation/upgrade.yml", rotation_release=self._change.release)
        self.reboot()

    def replace(self) -> None:
        """Delete the machine, create a new one with the same name and address, and set it up."""
        if self._is_bare():
            self._tell("keeping the machine: it is already the new one and has not been set up yet")
        else:
            self._make_anew()
        self._priorities.lower_node_priority(self._node.name)
        # The MAC address has changed, and peers keep the old one in their ARP caches for a few seconds.
        wait_for_ssh(self._environment, self._node)
        self._playbook("rotation/replace.yml", rotation_owner=self._owner)
        self._provider.admit(self._node)

    def _is_bare(self) -> bool:
        """Return whether the machine is reachable and was never set up, so that an earlier attempt created it.

        Recreating it would change its host key again, and an operator who must accept each key could never continue.
        """
        return self._nodes.run(self._node, ["test", "-e", "/etc/trivet"]).code == 1

    def _make_anew(self) -> None:
        machine_spec = (self._node.name, self._environment.size, self._node.address)
        # Check again: the rollout may have been resumed long after it started.
        self._provider.check_create(*machine_spec)
        self._tell("deleting the machine")
        self._provider.delete(self._node)
        self._nodes.hang_up(self._node)
        self._tell("creating a new machine")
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
        deadline = time.monotonic() + BOOT_SECONDS
        while not (result := self._nodes.run(self._node, query)).reached and time.monotonic() < deadline:
            time.sleep(LOOK_SECONDS)
        fields = result.output.split()
        if result.code != 0 or len(fields) != 2:
            raise ChangeHalted(f"{self._node.name} did not report its CPUs and memory: {result.error or result.output}")
        cpus, memory_mib = int(fields[0]), int(fields[1])
        if not is_of_size(cpus, memory_mib, target):
            raise ChangeHalted(
                f"{self._node.name} has {cpus} CPU and {memory_mib} MiB after the resize; "
                f"size {self._change.size} is {target.cpus} CPU and {target.memory_mib} MiB"
            )

    def start(self) -> None:
        """Configure the services for the machine's current resources, and start them."""
        self._playbook("rotation/start.yml", rotation_behind=list(BEHIND))
        self._has_configured = True
        for hooks in self._of(LOOK_AHEAD):
            hooks.look_ahead(self._on)

    def check_readiness(self) -> None:
        """Wait until the environment is healthy, apart from this node's drain and its late-starting services.

        If another node has failed, this one is needed. Only its own problems count then, so that it returns to service
        before the rollout halts.
        """
        # Remove forwarding rules left by an interrupted run, which the health check would report.
        self._gateway.settle(self._node)
        timeouts = Timeouts(self._tell)
        caught_up_at = 0.0
        full_check = True
        while True:
            if time.monotonic() - caught_up_at > CATCH_UP_SECONDS:
                self._keep_drained()
                for hooks in self._of(CATCH_UP):
                    hooks.catch_up(self._on)
                caught_up_at = time.monotonic()
            # The first check is a full one because it often passes, and only a full check may admit the node.
            report = apart_from(self._health_report(None if full_check else self._node), BEHIND, self._node.name)
            problems = self._kept_out(report)
            if not problems and full_check:
                if lost := others_broken(report, self._node.name):
                    self._tell(f"{lost[0].node} is broken: returning this node to service immediately")
                return
            full_check = not problems
            if problems:
                # Failures on the drained node itself are reported as busy ("softened").
                broken = any(item.state is State.BROKEN or item.softened for item in report.findings)
                timeouts.spend(problems[0], broken, f"{self._node.name} is not healthy", self._on.status_command)
                time.sleep(LOOK_SECONDS)

    def _health_report(self, heal_from: Node | None = None) -> HealthReport:
        return self._looks.look(heal_from).verdict

    def _kept_out(self, verdict: HealthReport) -> list[str]:
        """Return the problems that keep the node out of service. If another node is broken, only its own count."""
        if others_broken(verdict, self._node.name):
            return own_blocking(verdict, self._node.name)
        return blocking(verdict, drained=self._node.name)

    def bring_back(self) -> None:
        """Undrain all but the late-starting services, and wait until the node receives traffic."""
        self._undrain([name for name in drainable(self._environment.terms) if name not in BEHIND])
        self._use([service for service in self._turns if service not in BEHIND])
        self._gateway.wait_back(self._node)

    def undrain(self) -> None:
        """Undrain all services and move the node's gateway address back."""
        self._undrain(["all"])
        try:
            # The node's own HAProxy already serves, so there is no need to wait for the other proxies' checks.
            self._come_home()
        finally:
            self._use([*self._turns])

    def _undrain(self, services: Sequence[str]) -> None:
        # Restore the priority first, so that a node in service never keeps a low one if this step fails.
        self._priorities.restore_node_priority(self._node.name)
        for service in services:
            self._nodes.agent(self._node, "undrain", service)

    def _come_home(self) -> None:
        """Move the node's gateway address back, unless a node is unreachable."""
        try:
            self._gateway.come_home(self._node)
        except RemoteError as error:
            # keepalived has reassigned the lost node's addresses. They are corrected when it returns.
            self._tell(f"not moving the gateway addresses: {error.message}")

    def _use(self, services: Sequence[str]) -> None:
        """Wait until every proxy uses these services of the node, then run their ``used`` hooks."""
        backends = [backend for hooks in self._of(services) for backend in hooks.used_in]
        responses = self._on.answering_agents(*self._until("--used-in", backends), timeout=SETTLE_SECONDS + 15)
        self._all_done(responses, f"every proxy to use {self._node.name} again")
        for hooks in self._of([service for service in USED if service in services]):
            hooks.used(self._on)

    def _join_late_services(self) -> None:
        """Wait for the late-starting services, warm them up and undrain them."""
        self._playbook("rotation/join.yml", rotation_configured=self._has_configured)
        for hooks in self._of(BEHIND):
            hooks.warm(self._on)
        self._nodes.agent(self._node, "undrain", "all")
        self._use(BEHIND)

    def _finish_return(self) -> None:
        """Move the gateway address back while the late services join. Both finish even if one fails."""
        gateway_move = meanwhile(self._come_home)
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
        is_healthy = not blocking(apart_from(self._health_report(self._node), BEHIND, self._node.name), self._node.name)
        healthy_since = checked_at if is_healthy else None
        self._finish_return()
        timeouts = Timeouts(self._tell)
        while True:
            checked_at = time.monotonic()
            # The last health check is a full one.
            is_last = healthy_since is not None and checked_at - healthy_since >= SOAK_SECONDS
            report = self._health_report(None if is_last else self._node)
            problems = blocking(report, drained=None)
            if problems:
                healthy_since = None
                broken = report.state is State.BROKEN
                what = f"{self._environment.name} is still unhealthy"
                timeouts.spend(problems[0], broken, what, self._on.status_command)
            elif is_last:
                return
            else:
                healthy_since = healthy_since or checked_at
            seconds_left = (
                SOAK_SECONDS if healthy_since is None else max(0.0, healthy_since + SOAK_SECONDS - time.monotonic())
            )
            # Skip a health check that would run just before the last one.
            time.sleep(seconds_left if seconds_left < 2 * LOOK_SECONDS else LOOK_SECONDS)

    def undo_drain(self) -> None:

        # Remove forwarding rules first: their target may have died in the meantime.
        self._gateway.settle(self._node)
        for hooks in self._of(UNDO):
            hooks.undo(self._on)
        self.undrain()

    def _playbook(self, playbook: str, **variables: object) -> None:
        role = ""

        def listen(event: PlaybookEvent) -> None:
            nonlocal role
            if event.role and event.role != role:
                role = event.role
                self._tell(role)

        run_playbook(
            self._environment,
            playbook,
            variables=variables,
            limit=[self._node.name],
            listener=listen,
            interruptible=False,
        )
