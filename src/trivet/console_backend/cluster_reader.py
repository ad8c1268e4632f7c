# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a cluster's state as plain data for the console."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict
from typing import Any, Protocol

from trivet.branches.variables import Variable
from trivet.changes.run.runs import list_runs, read_run
from trivet.console_backend.wire import Data
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes, observe_cached
from trivet.metrics.read import Reader
from trivet.model import Node
from trivet.node.health.facts import reachable_nodes
from trivet.node.services.files.facts import FilesFacts
from trivet.node.specs import metrics
from trivet.node.specs.backup import ENABLED
from trivet.node.status.assess import HealthReport
from trivet.operations import backups, deploy
from trivet.operations.guard import reports
from trivet.operations.variables import variables_of_inventory

MAX_RUNS = 50
OVERVIEW_SECONDS = 3600
MAX_TOP_ROWS = 20


class ClusterReader(Protocol):
    """An open connection for reading a cluster."""

    def outdated(self) -> bool:
        """Return whether the inventory has changed since the connection was opened."""

    def read(self, topic: str) -> Any:
        """Read a topic: ``about``, ``status``, ``runs``, ``releases``, ``backups`` or ``metrics``."""

    def measured(self, question: str, *arguments: str | int) -> Data:
        """Call the named method of :class:`trivet.metrics.read.Reader`."""

    def guard_rules(self) -> Data:
        """Return the guard's rules, as in ``trivet guard list --json``."""

    def guard_top(self, seconds: int) -> Data:
        """Return who sent the most requests, as in ``trivet guard top --json``."""

    def journal(self, run: str) -> Data:
        """Return a run with its journal lines."""


ReaderFactory = Callable[[str], AbstractContextManager[ClusterReader]]


@contextmanager
def open_cluster(inventory: str) -> Iterator[ClusterReader]:
    """Open a cluster over persistent SSH connections."""
    with Nodes(load_environment(inventory)) as nodes:
        yield _NodeReader(nodes)


def status_of(report: HealthReport) -> Data:
    """Return a health report as in ``trivet status --json``, with its notes under a separate key."""
    return {**report.to_dict(), "notes": [asdict(item) for item in report.notes]}


def redacted(variables: Iterable[Variable]) -> list[Data]:
    """Return variables for display, with sensitive values removed."""
    return [
        {
            "name": item.name,
            "value": None if item.sensitive else item.value,
            "sensitive": item.sensitive,
            "from": item.origin,
        }
        for item in sorted(variables, key=lambda item: item.name)
    ]


class _NodeReader:
    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._environment = nodes.environment
        self._has_metrics = nodes.environment.terms[metrics.ENABLED]
        self._inventory_mtime = self._read_inventory_mtime()
        self._heal_from: Node | None = None

    def outdated(self) -> bool:
        return self._inventory_mtime != self._read_inventory_mtime()

    def _read_inventory_mtime(self) -> float:
        inventory = self._environment.inventory
        directory = inventory if inventory.is_dir() else inventory.parent
        return max(path.lstat().st_mtime for path in (inventory, *directory.glob("*"), *directory.glob("*_vars/**/*")))

    def read(self, topic: str) -> Any:
        readers: dict[str, Callable[[], Any]] = {
            "about": self._about,
            "status": self._status,
            "runs": lambda: [item.to_dict() for item in list_runs(self._nodes, MAX_RUNS)],
            "releases": self._releases,
            "backups": self._backups,
            "metrics": lambda: self.measured("overview", OVERVIEW_SECONDS) if self._has_metrics else None,
        }
        return readers[topic]()

    def measured(self, question: str, *arguments: str | int) -> Data:
        return dict(getattr(Reader(self._nodes), question)(*arguments))

    def guard_rules(self) -> Data:
        return reports.list_rules(self._environment).to_dict()

    def guard_top(self, seconds: int) -> Data:
        return reports.top(self._environment, seconds, MAX_TOP_ROWS).to_dict()

    def journal(self, run: str) -> Data:
        return read_run(self._nodes, run).to_dict()

    def _status(self) -> Data:
        """Read the health. During a problem, only one node whose GlusterFS responded last time gets a heal query."""
        observation = observe_cached(self._nodes, heal_from=self._heal_from)
        working = {name for name, facts in reachable_nodes(observation.facts).items() if not facts.of(FilesFacts).error}
        self._heal_from = next((node for node in self._environment.nodes if node.name in working), None)
        return status_of(observation.verdict)

    def _about(self) -> Data:
        environment = self._environment
        return {
            "size": environment.size,
            "nodes": [node.name for node in environment.nodes],
            "host": environment.domain,
            "provider": environment.provider,
            "backed_up": bool(environment.terms[ENABLED]),
            "measured": self._has_metrics,
            "variables": redacted(variables_of_inventory(environment).all().values()),
        }

    def _releases(self) -> Data:
        nodes = deploy.releases(self._environment).values()
        current = next((item["current"] for item in nodes if item["current"]), "")
        return {"current": current, "kept": sorted({name for item in nodes for name in item["instances"]} - {current})}

    def _backups(self) -> Data:
        if not self._environment.terms[ENABLED]:
            return {"backups": [], "told": []}
        listing = backups.list_backups(self._environment)
        restorable = [
            {
                "id": item.id,
                "began": item.began,
                "keep": item.keep,
                "database_bytes": item.database.bytes,
                "files_bytes": item.files.bytes,
                "proof": asdict(item.proof) if item.proof else None,
            }
            for item in reversed(listing.backups)
        ]
        damaged = (f"backup {name} cannot be restored: {reason}" for name, reason in listing.damaged.items())
        return {"backups": restorable, "told": [*damaged, *listing.told]}
