# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of a service's ``repair`` module."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.common.symptom import RepairAction, Symptom, View
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline

RepairFunction = Callable[[Sequence[str], NodeConfig, Mapping[str, Any]], str]
"""Runs a repair action, given its arguments, the node and the content of ``node.json``. Returns a short description of
what it did, or raises ``AgentError``."""


LivenessCheck = Callable[[], tuple[str, ...]]
"""Returns the names of whatever fails the check."""


@dataclass(frozen=True)
class UpServers:
    """The servers that this node's HAProxy sees as up, including drained ones, by backend."""

    servers: Mapping[str, frozenset[str]]

    def has(self, backend: str, node: str) -> bool:
        """Return whether a node's server is up in a backend."""
        return node in self.servers.get(backend, frozenset())

    def misses(self, node: str, *backends: str) -> tuple[str, ...]:
        """Return the backends in which a node's server is not up. Unconfigured backends are skipped."""
        return tuple(backend for backend in backends if backend in self.servers and not self.has(backend, node))


def _no_liveness_checks(_config: NodeConfig, _deadline: Deadline) -> Mapping[str, LivenessCheck]:
    return {}


def _no_failing_backends(_config: NodeConfig, _up: UpServers) -> tuple[str, ...]:
    return ()


def _never_waits(_view: View, _unit: str) -> bool:
    return False


def _no_repair_action(_view: View, _unit: str) -> RepairAction | None:
    return None


def _no_advice(_view: View, _unit: str) -> str:
    return ""


@dataclass(frozen=True, kw_only=True)
class Repair:
    """How to detect and repair the problems of a service on a node."""

    symptoms: Callable[[View], Iterator[Symptom]]
    """Yields the symptoms in repair order. Pure."""
    acts: Mapping[str, RepairFunction] = field(default_factory=dict)
    """The service's own repair actions by name, in addition to ``start`` and ``kill``."""
    pulse: Callable[[NodeConfig, Deadline], Mapping[str, LivenessCheck]] = _no_liveness_checks
    """Returns cheap liveness checks, by names that are unique in the process. They must not start programs."""
    unserved: Callable[[NodeConfig, UpServers], tuple[str, ...]] = _no_failing_backends
    """Returns the backends in which this node's server should be up and is not."""
    waits_for_others: Callable[[View, str], bool] = _never_waits
    """Returns whether a unit keeps restarting only because too few other nodes are available."""
    after_falls: Callable[[View, str], RepairAction | None] = _no_repair_action
    """Returns the repair action for a unit in a restart loop."""
    advice_after_falls: Callable[[View, str], str] = _no_advice
    """Returns advice for a restart loop, which is appended to the ``journalctl`` command."""
    written_at_start: tuple[Path, ...] = ()
    """Files that reveal a start of a unit whose cgroup outlives it."""
