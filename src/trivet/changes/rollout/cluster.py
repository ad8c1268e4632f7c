# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface between the rollout engine and a cluster, and its implementation. Tests use a simulated cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from types import TracebackType
from typing import Protocol

from trivet.changes.rollout.agents import foreign_agents
from trivet.changes.rollout.change import Change, Step
from trivet.changes.rollout.cluster_state import ClusterState, build_cluster_state
from trivet.changes.rollout.priorities import core_priorities
from trivet.changes.rollout.service_hooks import LogFunction
from trivet.changes.rollout.single_node import SingleNodeSteps
from trivet.changes.rollout.status_cache import STAGGER_SECONDS, StatusCache
from trivet.changes.rollout.steps import NodeSteps
from trivet.changes.rollout.tables import table_warnings
from trivet.changes.run.copies import JournalCopies, NodeJournals
from trivet.changes.run.lease import HeldLease, Lease, lease_holder
from trivet.machines.ansible import run_playbook
from trivet.machines.ansible.secrets import check_secrets
from trivet.machines.doctor import check_packages, examine, raise_on_blocking_problems
from trivet.machines.providers import provider_for
from trivet.machines.remote import Nodes
from trivet.model import Environment, Size
from trivet.node.specs.debian import RELEASES

AGENT_COMMANDS = (
    "collect",
    "database",
    "drain",
    "files",
    "gateway",
    "journal",
    "lease",
    "proxy",
    "redis",
    "release",
    "search",
    "undrain",
)
"""Agent commands that a rollout uses."""


class Steps(Protocol):
    def apply(self, step: Step) -> None:
        """Run one step to completion. Steps are idempotent."""

    def undo_drain(self) -> None:
        """Undo the drain of a node whose services have not been stopped."""

    def power_on(self) -> None:
        """Start the machine, whatever state an interrupted step left it in."""


class Cluster(Protocol):
    """The nodes that a rollout changes."""

    @property
    def environment(self) -> Environment: ...

    @property
    def journals(self) -> JournalCopies: ...

    def view(self, recent: bool = False, extended_timeout: bool = False) -> ClusterState:
        """Return the current state. With ``recent``, a health check from the last few seconds may be reused."""

    def target(self, size: str) -> Size:
        """Return the resources that a node gets at a named size."""

    def check(self, nodes: tuple[str, ...], size: str = "") -> None:
        """Raise TrivetError if a secret is missing or the provider cannot manage one of the machines."""

    def check_new(self, nodes: tuple[str, ...]) -> None:
        """Raise TrivetError if the provider cannot recreate one of the machines at its current address."""

    def check_packages(self) -> None:
        """Raise TrivetError if apt or a package repository fails on any node."""

    def check_upgrade(self, nodes: tuple[str, ...], release: str) -> None:
        """Raise TrivetError if apt cannot upgrade one of the nodes to a Debian release. Changes nothing."""

    def steps(self, node: str, change: Change, owner: str, log: LogFunction) -> Steps: ...

    def attended(self) -> AbstractContextManager[None]:
        """Keep agent sessions open, and give the nodes CPU priority if they share cores with the runner."""

    def lease(
        self, owner: str, purpose: str, take_over: bool, log: LogFunction
    ) -> AbstractContextManager[HeldLease]: ...

    def lease_holder(self) -> str | None:
        """Describe the lease holder, or return None if the lease is free."""

    def table_warnings(self) -> tuple[str, ...]: ...

    def foreign_agents(self) -> tuple[str, ...]:
        """Return the nodes whose agent differs from the controller's."""

    def record(self, variable: str, value: str) -> bool:
        """Update an inventory variable. Return False if the operator must do so."""


class LiveCluster:
    """Implements :class:`Cluster` with SSH, Ansible and the provider. Closes its connections on exit."""

    def __init__(self, environment: Environment) -> None:
        self.environment = environment
        self._nodes = Nodes(environment)
        self.journals = NodeJournals(self._nodes)
        self._status_cache = StatusCache(self._nodes)
        self._priorities = core_priorities(environment)

    def __enter__(self) -> LiveCluster:
        self._nodes.__enter__()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._nodes.__exit__(kind, error, trace)

    def view(self, recent: bool = False, extended_timeout: bool = False) -> ClusterState:
        cache = self._status_cache
        observation = cache.recent() if recent else cache.look(extended_timeout=extended_timeout)
        return build_cluster_state(self.environment, observation)

    def target(self, size: str) -> Size:
        return provider_for(self.environment).target(size)

    def check(self, nodes: tuple[str, ...], size: str = "") -> None:
        check_secrets(self.environment)
        # A single node reboots itself.
        for name in nodes if len(self.environment.nodes) > 1 else ():
            provider_for(self.environment).check(self.environment.node(name), size)

    def check_new(self, nodes: tuple[str, ...]) -> None:
        for name in nodes:
            address = self.environment.node(name).address
            provider_for(self.environment).check_create(name, self.environment.size, address)

    def check_packages(self) -> None:
        raise_on_blocking_problems(examine(self._nodes, rules=(check_packages,)), self.environment.label)

    def check_upgrade(self, nodes: tuple[str, ...], release: str) -> None:
        variables = {"rotation_release": release, "rotation_version": RELEASES[release].version}
        run_playbook(self.environment, "rotation/check_upgrade.yml", variables=variables, limit=nodes)

    def steps(self, node: str, change: Change, owner: str, log: LogFunction) -> NodeSteps:
        return (NodeSteps if len(self.environment.nodes) > 1 else SingleNodeSteps)(
            self.environment,
            self._nodes,
            self._status_cache,
            self.environment.node(node),
            change,
            owner,
            log,
            self._priorities,
        )

    @contextmanager
    def attended(self) -> Iterator[None]:
        # A rollout sends about forty queries per node, and each agent start costs at least 0.1 s of CPU time.
        with (
            self._priorities.lower_runner_priority(),
            self._nodes.sessions(self.environment.proxies, *AGENT_COMMANDS, pause_seconds=STAGGER_SECONDS),
        ):
            yield

    def lease(self, owner: str, purpose: str, take_over: bool, log: LogFunction) -> Lease:
        return Lease(self._nodes, owner, purpose, take_over=take_over, log=log)

    def lease_holder(self) -> str | None:
        return lease_holder(self._nodes)

    def table_warnings(self) -> tuple[str, ...]:
        return table_warnings(self._nodes)

    def foreign_agents(self) -> tuple[str, ...]:
        return foreign_agents(self._nodes)

    def record(self, variable: str, value: str) -> bool:
        return provider_for(self.environment).record(variable, value)
