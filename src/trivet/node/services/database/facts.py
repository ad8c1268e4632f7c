# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's MariaDB."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

LONG_RUNNING_SECONDS = 30.0
"""A transaction, lock or statement that lasts this long is reported, because a switchover would interrupt it."""
HUGE_ROWS = 1_000_000
"""Rows changed by one transaction. Galera replicates it whole at commit, and all other writes stall until every member
has applied it."""
UNLIMITED_BYTES = 2147483647
"""The maximum of ``wsrep_max_ws_size``. With a lower value, MariaDB 10.11 rejects statements that use temporary tables
with error 4165 (MDEV-28750). Magento saves prices with such a statement, an UPDATE that joins a derived table."""


@dataclass(frozen=True, kw_only=True)
class Client:
    number: int
    user: str = ""
    host: str = ""
    """Address and port, or ``localhost`` for a Unix socket connection."""
    idle: bool = False
    seconds: float = 0.0
    """How long it has been idle, or its statement has been running."""
    statement: str = ""
    """The start of the running statement; empty if idle."""
    transaction_seconds: float | None = None
    """None outside a transaction."""
    rows: int = 0
    """Rows changed by the transaction."""
    lock: str = ""
    """One lock that it holds: from ``GET_LOCK``, from ``LOCK TABLES``, or on a table of its transaction."""
    lock_seconds: float = 0.0
    """Age of its oldest lock."""
    other_lock_seconds: float | None = None
    """Age of its oldest lock other than a ``GET_LOCK``; None if it has none."""

    @property
    def kept_seconds(self) -> float:
        """How long it has held state that closing the connection would lose."""
        return max(self._busy_seconds, self.lock_seconds)

    @property
    def is_singleton(self) -> bool:
        """Whether a ``GET_LOCK`` is the only thing that it has held for LONG_RUNNING_SECONDS.

        Single-instance programs behave like this. Magento's queue consumers hold such a lock for hours.
        """
        return self.lock_seconds >= LONG_RUNNING_SECONDS > self._busy_seconds

    @property
    def _busy_seconds(self) -> float:
        running = 0.0 if self.idle else self.seconds
        return max(running, self.transaction_seconds or 0.0, self.other_lock_seconds or 0.0)


@dataclass(frozen=True, kw_only=True)
class DatabaseFacts(ServiceFacts):
    NAME = "database"

    unit: str = "unknown"
    wsrep: bool = False
    """Whether replication is enabled. A single node may run without it."""
    cluster_status: str = ""
    state: str = ""
    """``wsrep_local_state_comment``: Synced, Donor/Desynced, Joined, Joining … or Initialized."""
    ready: bool = False
    connected: bool = False
    size: int = 0
    cluster_uuid: str = ""
    flow_control: bool = False
    receive_queue: int = 0
    threads_running: int = 0
    threads_connected: int = 0
    last_committed: int = -1
    auto_increment_step: int = 0
    auto_increment_offset: int = 0
    version: str = ""
    transfer: str | None = None
    """The name of the running state transfer script, if any."""
    saved_uuid: str = ""
    saved_seqno: int = -1
    """From ``grastate.dat``. It is -1 while the server runs and after a crash."""
    safe_to_bootstrap: bool = False
    transaction_limit_bytes: int = UNLIMITED_BYTES
    lasting: tuple[Client, ...] = ()
    """Proxied clients that have held state for LONG_RUNNING_SECONDS."""
    huge: tuple[Client, ...] = ()
    """Clients with a transaction that has changed at least HUGE_ROWS rows."""


FACTS = DatabaseFacts
