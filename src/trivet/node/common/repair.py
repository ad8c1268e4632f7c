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
        return node in self.servers.get(backend, frozenset())

    def misses(self, node: str, *backends: str) -> tuple[str, ...]:
        """Return the backends in which a node's server is not up. Unconfigured backends are skipped."""
        return tuple(backend for backend in backends if backend in self.servers and not self.has(backend, node))


@dataclass(frozen=True, kw_only=True)
class Repair:
    symptoms: Callable[[View], Iterator[Symptom]]
    """Yields the symptoms in repair order. Pure."""
    acts: Mapping[str, RepairFunction] = field(default_factory=dict)
    """The service's own repair actions by name, in addition to ``start`` and ``kill``."""
    pulse: Callable[[NodeConfig, Deadline], Mapping[str, LivenessCheck]] = lambda _config, _deadline: {}
    """Returns cheap liveness checks, by names that are unique in the process. They must not start programs."""
    unserved: Callable[[NodeConfig, UpServers], tuple[str, ...]] = lambda _config, _up: ()
    """Returns the backends in which this node's server should be up and is not."""
    waits_for_others: Callable[[View, str], bool] = lambda _view, _unit: False
    """Returns whether a unit keeps restarting only because too few other nodes are available."""
    after_falls: Callable[[View, str], RepairAction | None] = lambda _view, _unit: None
    """Returns the repair action for a unit in a restart loop."""
    advice_after_falls: Callable[[View, str], str] = lambda _view, _unit: ""
    """Returns advice for a restart loop, which is appended to the ``journalctl`` command."""
    written_at_start: tuple[Path, ...] = ()
    """Files that reveal a start of a unit whose cgroup outlives it."""
