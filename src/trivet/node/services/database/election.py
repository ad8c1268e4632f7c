# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the Galera member that may bootstrap the primary component. Pure and deterministic.

Bootstrapping discards any transactions that other members have beyond the chosen member's position. So no member is
elected unless all members have reported and share one history.

The rules come from the Galera documentation: "Recovering the primary component" (bootstrap the member with the highest
seqno of a common UUID) and "Safe-to-bootstrap protection" (only the last member to leave has ``safe_to_bootstrap``).
"""

from __future__ import annotations

import enum
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from trivet.node.health.config import Member
from trivet.node.health.decode import decode

MAX_REPORT_AGE_SECONDS = 30.0
"""Older reports are rejected, because the member may have been started since."""
STOPPED_STATES = ("inactive", "failed", "masked")
"""Unit states in which the server is not running and systemd will not restart it."""
_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_NO_UUID = "00000000-0000-0000-0000-000000000000"


@dataclass(frozen=True, kw_only=True)
class MemberReport:
    """The state of one member, collected on its own node."""

    node: str
    age_seconds: float = 0.0
    """An age rather than a timestamp, because the members' clocks may differ."""
    unit: str = "unknown"
    """State of ``mariadb.service``."""
    process: bool = False
    """A server process exists, inside the unit or not."""
    recovering: bool = False
    """A process is reading the position from InnoDB. After a crash it applies the redo log first, which takes long."""
    initializing: bool = False
    """The starting server has opened its data, which it does only after it has reached a primary component."""
    answers: bool = False
    """The server responds to queries."""
    component: str = ""
    """``wsrep_cluster_status``: Primary, non-Primary or Disconnected; empty if unknown."""
    synced: bool = False
    """In the primary component, synced and ready. Also true for a donor."""
    standalone: bool = False
    """The server responds but was started without Galera."""
    transfer: str | None = None
    uuid: str = ""
    """The UUID of the data's cluster history; empty if unknown."""
    seqno: int = -1
    """The last transaction in the data; -1 if unknown."""
    source: str = ""
    """Origin of the position: ``saved`` by a clean shutdown, ``recovered`` from InnoDB after a crash, or empty."""
    safe_to_bootstrap: bool = False
    view_saved: bool = False
    """The last primary view is on disk (``pc.recovery``), so the member did not leave cleanly."""
    view_size: int = 0
    """The number of members in that view; 0 if unknown."""
    databases: tuple[str, ...] = ()
    """Non-system databases."""
    unreadable: str | None = None
    """Why the position could not be read."""

    @property
    def primary(self) -> bool:
        """Whether the member is in a primary component; it may still be joining."""
        return self.component == "Primary"

    @property
    def down(self) -> bool:
        """Whether the server is stopped and not about to start, so that its position cannot change."""
        return self.unit in STOPPED_STATES and not self.process and not self.answers

    @property
    def position(self) -> str | None:
        """``UUID:SEQNO`` in Galera's format, or None if unknown."""
        return f"{self.uuid}:{self.seqno}" if is_known_uuid(self.uuid) and self.seqno >= 0 else None

    @property
    def has_data(self) -> bool:
        return bool(is_known_uuid(self.uuid) or self.view_saved or self.databases)

    def to_dict(self) -> dict[str, Any]:
        return {**asdict(self), "primary": self.primary, "down": self.down, "position": self.position}

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> MemberReport:
        """Parse the output of :meth:`to_dict`. Raise TypeError or ValueError for invalid data."""
        report = decode(cls, dict(data))
        assert isinstance(report, cls)
        return report


def is_known_uuid(uuid: str) -> bool:
    """Return whether the text is a cluster UUID. Galera writes all zeros when there is none."""
    return uuid != _NO_UUID and _UUID.fullmatch(uuid) is not None


class Outcome(enum.StrEnum):
    JOIN = "join"
    """A primary component exists: the other members join it and none bootstraps."""
    ELECTED = "elected"
    """Exactly one member may bootstrap."""
    UNSETTLED = "unsettled"
    """Too early: a server is running outside a primary component, or a position has not been recovered."""
    REFUSED = "refused"
    """The reports are incomplete or inconsistent: an operator must decide."""


@dataclass(frozen=True)
class Election:
    outcome: Outcome
    reason: str
    winner: str | None = None
    position: str | None = None
    """The position that the winner must still be at when it bootstraps."""
    evidence: str = ""
    """A table with one line per member."""
    next_command: str | None = None
    """The command for the operator, if a manual decision is needed."""

    def acts(self, node: str) -> bool:
        return self.outcome is Outcome.ELECTED and self.winner == node


def elect(members: Sequence[Member], reports: Mapping[str, MemberReport]) -> Election:
    """Choose the member that may bootstrap, or explain why none may.

    ``reports`` is keyed by node name and omits the members that did not respond.
    """
    table = format_evidence(members, reports)
    received = {member.name: reports[member.name] for member in members if member.name in reports}
    if primaries := sorted(name for name, report in received.items() if report.primary):
        return Election(Outcome.JOIN, f"{_join_names(primaries)} is in a primary component", evidence=table)
    if reason := _incomplete_reason(members, received):
        return Election(Outcome.REFUSED, reason, evidence=table, next_command=_manual_command(members, received))
    if reason := _unsettled_reason(received):
        return Election(Outcome.UNSETTLED, reason, evidence=table)
    if reason := _inconsistency_reason(received):
        return Election(Outcome.REFUSED, reason, evidence=table, next_command=_manual_command(members, received))
    winner = _most_advanced(members, received).name
    position = received[winner].position
    others = "no other member is ahead" if len(received) > 1 else "it is the only member"
    return Election(Outcome.ELECTED, f"{winner} is at {position}, and {others}", winner, position, table)


def _incomplete_reason(members: Sequence[Member], received: Mapping[str, MemberReport]) -> str | None:
    if not members:
        return "the cluster has no members"
    if missing := sorted(member.name for member in members if member.name not in received):
        return f"no report from {_join_names(missing)}, which may have the newest data"
    if mismatched := sorted(name for name, report in received.items() if report.node != name):
        return (
            f"{_join_names(mismatched)} identifies itself as {_join_names(received[name].node for name in mismatched)}"
        )
    if stale := sorted(
        name for name, report in received.items() if not 0 <= report.age_seconds <= MAX_REPORT_AGE_SECONDS
    ):
        return f"the report from {_join_names(stale)} is older than {MAX_REPORT_AGE_SECONDS:.0f} s"
    return None


def _unsettled_reason(received: Mapping[str, MemberReport]) -> str | None:
    for name, report in received.items():
        if report.transfer is not None:
            return f"a state transfer is running on {name} ({report.transfer})"
    if recovering := sorted(name for name, report in received.items() if report.recovering):
        return f"InnoDB's crash recovery is running on {_join_names(recovering)}"
    if running := sorted(name for name, report in received.items() if not report.down):
        return f"MariaDB is running on {_join_names(running)} outside a primary component, so its position may change"
    if unrecovered := sorted(
        name for name, report in received.items() if report.unreadable is None and report.position is None
    ):
        return f"the position of {_join_names(unrecovered)} has not been recovered yet"
    return None


def _inconsistency_reason(received: Mapping[str, MemberReport]) -> str | None:
    if unreadable := sorted(name for name, report in received.items() if report.position is None or report.unreadable):
        details = "; ".join(f"{name}: {received[name].unreadable}" for name in unreadable)
        return f"cannot read the position of every member ({details})"
    if len({report.uuid for report in received.values()}) > 1:
        return "the members have different cluster histories (their UUIDs differ)"
    left_last = sorted(name for name, report in received.items() if report.safe_to_bootstrap)
    if len(left_last) > 1:
        return f"{_join_names(left_last)} are all marked as the last to leave; there may have been two clusters"
    if left_last and any(report.seqno > received[left_last[0]].seqno for report in received.values()):
        return f"{left_last[0]} is marked as the last to leave, but another member is ahead of it"
    return None


def _most_advanced(members: Iterable[Member], received: Mapping[str, MemberReport]) -> Member:
    """Return the member with the highest seqno. The lowest node ID breaks a tie."""
    known_members = [member for member in members if member.name in received]
    return max(known_members, key=lambda member: (received[member.name].seqno, -member.node_id))


def _manual_command(members: Sequence[Member], received: Mapping[str, MemberReport]) -> str | None:
    readable = {name: report for name, report in received.items() if report.position is not None}
    if not readable:
        return None
    member = _most_advanced(members, readable)
    return f"ssh {member.address} trivet-agent database bootstrap --position {readable[member.name].position}"


def can_auto_recover(members: Sequence[Member], reports: Mapping[str, MemberReport]) -> bool:
    """Return whether ``pc.recovery`` can restore the primary component automatically.

    It needs every member of the last view. A member that left cleanly has no saved view.
    """
    return all(member.name in reports and reports[member.name].view_saved for member in members)


def may_recover_unaided(members: Sequence[Member], reports: Mapping[str, MemberReport]) -> bool:
    """Return whether Galera may still restore the primary component, so that an election should wait.

    Servers that respond merge again by themselves. Those that wait need exactly the members of their saved view, so
    ``pc.recovery`` fails if the nodes lost power one after another and return together.
    """
    if not can_auto_recover(members, reports) or any(report.unit in STOPPED_STATES for report in reports.values()):
        return False
    has_smaller_view = any(0 < report.view_size < len(members) for report in reports.values())
    return not has_smaller_view or any(report.answers for report in reports.values())


def start_mode(members: Sequence[Member], reports: Mapping[str, MemberReport]) -> str | None:
    """Return how a converge may start the cluster: ``join``, ``bootstrap`` (a new cluster) or ``recover``.

    Return None if there is data but no primary component, which needs an election. A single member can always recover.
    """
    if any(report.primary for report in reports.values()):
        return "join"
    if any(member.name not in reports for member in members):
        return None
    if not any(report.has_data for report in reports.values()):
        return "bootstrap"
    return "recover" if len(members) == 1 or can_auto_recover(members, reports) else None


def format_evidence(members: Sequence[Member], reports: Mapping[str, MemberReport]) -> str:
    rows: list[tuple[str, ...]] = [
        ("node", "unit", "component", "uuid", "seqno", "position", "left last", "view saved", "problem")
    ]
    for member in sorted(members, key=lambda item: item.node_id):
        report = reports.get(member.name)
        if report is None:
            rows.append((member.name, "-", "-", "-", "-", "-", "-", "-", "no report"))
            continue
        problem = report.unreadable or report.transfer or ("" if report.down or report.primary else "running")
        values = (report.unit, report.component, report.uuid, str(report.seqno), report.source)
        flags = tuple("yes" if flag else "no" for flag in (report.safe_to_bootstrap, report.view_saved))
        rows.append((member.name, *(value or "-" for value in values), *flags, problem or "-"))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = ("  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) for row in rows)
    return "\n".join(line.rstrip() for line in lines)


def _join_names(names: Iterable[str]) -> str:
    return ", ".join(names)
