# SPDX-License-Identifier: GPL-3.0-or-later
"""What the engine asks of a cluster, and the real one behind SSH, Ansible and the provider.

The engine decides and knows nothing of how: tests give it a simulated cluster that dies at any moment.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from types import TracebackType
from typing import Protocol

from trivet.changes.rollout.agents import foreign_agents
from trivet.changes.rollout.change import Change, Step
from trivet.changes.rollout.cluster_state import View, view_of
from trivet.changes.rollout.priorities import core_priorities
from trivet.changes.rollout.status_cache import APART_SECONDS, StatusCache
from trivet.changes.rollout.steps import NodeSteps
from trivet.changes.rollout.tables import table_warnings
from trivet.changes.run.copies import JournalCopies, NodeJournals
from trivet.changes.run.lease import HeldLease, Lease, lease_holder
from trivet.machines.ansible import run_playbook
from trivet.machines.ansible.secrets import check_secrets
from trivet.machines.doctor import examine, packages, refuse
from trivet.machines.providers import provider_for
from trivet.machines.remote import Nodes
from trivet.model import Environment, Size
from trivet.node.specs.debian import RELEASES

Tell = Callable[[str], None]

ASKED = (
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
"""Commands of the agents that a change uses."""


class Steps(Protocol):
    """The steps of one node."""

    def apply(self, step: Step) -> None:
        """Do one step and wait until it is done; harmless when repeated."""

    def undo_drain(self) -> None:
        """Take back what was done to a node that was not touched yet."""

    def power_on(self) -> None:
        """Have the machine run, whatever state a broken-off step left it in."""


class Cluster(Protocol):
    """Three nodes that a change is made to."""

    @property
    def environment(self) -> Environment:
        """What the inventory says."""

    @property
    def journals(self) -> JournalCopies:
        """The nodes' copies of the journals."""

    def view(self, recent: bool = False) -> View:
        """How it stands now, or, where that is enough, how it stood in a look at everything of a moment ago."""

    def target(self, size: str) -> Size:
        """What a node gets at a size of the table."""

    def check(self, nodes: tuple[str, ...], size: str = "") -> None:
        """Raise a TrivetError when a secret is missing, or the provider could not act on one of these machines."""

    def check_new(self, nodes: tuple[str, ...]) -> None:
        """Raise a TrivetError when the provider could not make one of these machines anew."""

    def check_packages(self) -> None:
        """Raise a TrivetError when apt or a package repository does not work on some node."""

    def check_upgrade(self, nodes: tuple[str, ...], release: str) -> None:
        """Raise a TrivetError when apt could not bring one of these nodes to a release of Debian."""

    def steps(self, node: str, change: Change, owner: str, tell: Tell) -> Steps:
        """The steps of a node for a change."""

    def attended(self) -> AbstractContextManager[None]:
        """While it lasts, the nodes' agents answer at once, and where they share cores the nodes come first."""

    def lease(self, owner: str, purpose: str, patience: bool, tell: Tell) -> AbstractContextManager[HeldLease]:
        """The environment's lease."""

    def lease_holder(self) -> str | None:
        """Who holds the lease, since when and what for, in words; None when nobody does."""

    def table_warnings(self) -> tuple[str, ...]:
        """Tables that Galera does not keep alike on all members, in words."""

    def foreign_agents(self) -> tuple[str, ...]:
        """Names of the nodes whose agent is not the one that this runner was made with."""

    def record(self, variable: str, value: str) -> bool:
        """Have the inventory say what the nodes have now; False where that is the operator's to do."""


class LiveCluster:
    """The real one; a context that closes its connections at its end."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment
        self._nodes = Nodes(environment)
        self._looks = StatusCache(self._nodes)
        self._priorities = core_priorities(environment)

    def __enter__(self) -> LiveCluster:
        self._nodes.__enter__()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._nodes.__exit__(kind, error, trace)

    @property
    def environment(self) -> Environment:
        """What the inventory says."""
        return self._environment

    @property
    def journals(self) -> NodeJournals:
        """The nodes' copies of the journals."""
        return NodeJournals(self._nodes)

    def view(self, recent: bool = False) -> View:
        """How it stands now, or, where that is enough, how it stood in a look at everything of a moment ago."""
        return view_of(self._environment, self._looks.recent() if recent else self._looks.look())

    def target(self, size: str) -> Size:
        """What a node of this provider gets at a size of the table."""
        return provider_for(self._environment).target(size)

    def check(self, nodes: tuple[str, ...], size: str = "") -> None:
        """Check the secrets, and have the provider check that it could act on these machines.

        Raises:
            TrivetError: naming the secret that is missing, or the first machine that it could not act on.
        """
        check_secrets(self._environment)
        for name in nodes:
            provider_for(self._environment).check(self._environment.node(name), size)

    def check_new(self, nodes: tuple[str, ...]) -> None:
        """Have the provider check that it could make these machines anew, at the addresses that they have.

        Raises:
            TrivetError: for the first one that it could not make.
        """
        for name in nodes:
            address = self._environment.node(name).address
            provider_for(self._environment).check_create(name, self._environment.size, address)

    def check_packages(self) -> None:
        """Ask apt and its repositories on every node, before one is taken out that would wait for them.

        Raises:
            InputError: naming the node, and what apt says.
        """
        refuse(examine(self._nodes, rules=(packages,)), self._environment.label)

    def check_upgrade(self, nodes: tuple[str, ...], release: str) -> None:
        """Have apt try on each node whether it could bring it to a release of Debian. Changes nothing.

        Raises:
            PlaybookError: naming the node, and what apt says.
        """
        variables = {"rotation_release": release, "rotation_version": RELEASES[release].version}
        run_playbook(self._environment, "rotation/check_upgrade.yml", variables=variables, limit=nodes)

    def steps(self, node: str, change: Change, owner: str, tell: Tell) -> NodeSteps:
        """The steps of a node for a change."""
        return NodeSteps(
            self._environment,
            self._nodes,
            self._looks,
            self._environment.node(node),
            change,
            owner,
            tell,
            self._priorities,
        )

    @contextmanager
    def attended(self) -> Iterator[None]:
        """While it lasts, the nodes' agents answer at once, and where they share cores the nodes come first.

        A node is asked some forty questions while it is rotated, and each start of an agent takes a tenth of a second
        of its processor and more.
        """
        with (
            self._priorities.lower_runner_priority(),
            self._nodes.sessions(self._environment.proxies, *ASKED, pause_seconds=APART_SECONDS),
        ):
            yield

    def lease(self, owner: str, purpose: str, patience: bool, tell: Tell) -> Lease:
        """The environment's lease."""
        return Lease(self._nodes, owner, purpose, patience=patience, tell=tell)

    def lease_holder(self) -> str | None:
        """Who holds the lease, since when and what for, in words; None when nobody does."""
        return lease_holder(self._nodes)

    def table_warnings(self) -> tuple[str, ...]:
        """Tables that Galera does not keep alike on all members, in words."""
        return table_warnings(self._nodes)

    def foreign_agents(self) -> tuple[str, ...]:
        """Names of the nodes whose agent is not the one that this runner was made with."""
        return foreign_agents(self._nodes)

    def record(self, variable: str, value: str) -> bool:
        """Have the provider write a variable down where it keeps the inventory; False where it does not."""
        return provider_for(self._environment).record(variable, value)
