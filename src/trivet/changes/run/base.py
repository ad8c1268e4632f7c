# SPDX-License-Identifier: GPL-3.0-or-later
"""Base class for operations that share SSH connections."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from copy import copy
from types import TracebackType
from typing import Self

from trivet.changes.run.events import Listener, ignore_event
from trivet.changes.run.lease import run_owner
from trivet.changes.run.stop import StopRequest
from trivet.machines.remote import Nodes
from trivet.model import Environment


class Operation:
    """The actions of one kind of change. When used as a context manager, they share SSH connections."""

    def __init__(
        self, environment: Environment, listener: Listener = ignore_event, stop: StopRequest | None = None
    ) -> None:
        self._environment = environment
        self._listener = listener
        self._stop = stop or StopRequest()
        self._owner = run_owner()
        self._open_nodes: Nodes | None = None

    def __enter__(self) -> Self:
        self._open_nodes = Nodes(self._environment)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        nodes, self._open_nodes = self._open_nodes, None
        if nodes is not None:
            nodes.__exit__(kind, error, trace)

    def bound(self, listener: Listener, stop: StopRequest) -> Self:
        """Return a copy that shares the connections but has another listener and stop request."""
        other = copy(self)
        other._listener, other._stop = listener, stop
        return other

    def _connected(self) -> AbstractContextManager[Nodes]:
        return Nodes(self._environment) if self._open_nodes is None else nullcontext(self._open_nodes)
