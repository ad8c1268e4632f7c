# SPDX-License-Identifier: GPL-3.0-or-later
"""Safety properties of the election that decides which member bootstraps a Galera cluster."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.node.health.config import Member
from trivet.node.services.database.election import (
    MemberReport,
    Outcome,
    can_auto_recover,
    elect,
    format_evidence,
    start_mode,
)

UUID = "7d1a3c52-0a6e-11ef-9f3e-0242ac120002"
OTHER_UUID = "8e2b4d63-0a6e-11ef-9f3e-0242ac120002"
ZERO = "00000000-0000-0000-0000-000000000000"
MEMBERS = tuple(Member(f"n{n}", n, f"10.0.0.{n}") for n in (1, 2, 3))
NAMES = [member.name for member in MEMBERS]
Reports = dict[str, MemberReport]


def stopped(name: str, seqno: int, **changes: object) -> MemberReport:
    report = MemberReport(node=name, unit="inactive", uuid=UUID, seqno=seqno, source="saved", databases=("store",))
    return replace(report, **changes)  # type: ignore[arg-type]


def all_stopped(*seqnos: int) -> Reports:
    return {name: stopped(name, seqno) for name, seqno in zip(NAMES, seqnos, strict=True)}


any_report = st.builds(
    MemberReport,
    node=st.sampled_from([*NAMES, "stranger"]),
    age_seconds=st.sampled_from([0.0, 5.0, 29.0, 31.0, -1.0]),
    unit=st.sampled_from(["inactive", "failed", "active", "activating", "deactivating", "unknown"]),
    process=st.booleans(),
    answers=st.booleans(),
    component=st.sampled_from(["", "Primary", "non-Primary", "Disconnected"]),
    transfer=st.sampled_from([None, None, None, "wsrep_sst_mariabackup"]),
    uuid=st.sampled_from([UUID, UUID, UUID, OTHER_UUID, ZERO, "", "nonsense"]),
    seqno=st.integers(-1, 5),
    source=st.sampled_from(["saved", "recovered", ""]),
    safe_to_bootstrap=st.booleans(),
    view_saved=st.booleans(),
    unreadable=st.sampled_from([None, None, None, "InnoDB: corrupted"]),
)
"""Arbitrary member reports."""


@st.composite
def nearly_sound(draw: st.DrawFn) -> Reports:
    """Generate mostly valid reports, because fully random ones rarely produce a winner."""
    reports = all_stopped(*(draw(st.integers(0, 5)) for _ in NAMES))
    for name in NAMES:
        match draw(st.sampled_from(["as it is"] * 6 + ["missing", "anything", "left last", "other history"])):
            case "missing":
                del reports[name]
            case "anything":
                reports[name] = draw(any_report)
            case "left last":
                reports[name] = replace(reports[name], safe_to_bootstrap=True)
            case "other history":
                reports[name] = replace(reports[name], uuid=OTHER_UUID)
    return reports


@given(nearly_sound())
def test_winner_has_every_transaction_of_every_member(reports: Reports) -> None:
    election = elect(MEMBERS, reports)
    if election.outcome is not Outcome.ELECTED:
        assert election.winner is None and election.position is None
        return
    assert election.winner is not None
    winner = reports[election.winner]
    assert set(reports) == set(NAMES), "bootstrapped with a missing member"
    for name, report in reports.items():
        assert report.uuid == winner.uuid, "bootstrapped with different UUIDs"
        assert 0 <= report.seqno <= winner.seqno, "bootstrapped a lower position"
        assert report.node == name and report.unreadable is None
        assert report.unit in ("inactive", "failed") and not report.process and not report.answers
        assert not report.primary and report.transfer is None
        assert 0 <= report.age_seconds <= 30
    last = [report for report in reports.values() if report.safe_to_bootstrap]
    assert len(last) <= 1 and all(report.seqno == winner.seqno for report in last)
    assert election.position == f"{winner.uuid}:{winner.seqno}"


@given(nearly_sound(), st.permutations(NAMES), st.permutations(MEMBERS))
def test_all_members_agree_and_at_most_one_acts(reports: Reports, order: list[str], members: list[Member]) -> None:
    shuffled = {name: reports[name] for name in order if name in reports}
    election = elect(MEMBERS, reports)
    again = elect(members, shuffled)
    assert (again.outcome, again.winner, again.position) == (election.outcome, election.winner, election.position)
    assert sum(election.acts(name) for name in NAMES) == (election.outcome is Outcome.ELECTED)


@given(nearly_sound(), st.sets(st.sampled_from(NAMES), max_size=2))
def test_never_bootstraps_with_missing_reports(reports: Reports, heard: set[str]) -> None:
    partial = {name: report for name, report in reports.items() if name in heard}
    assert elect(MEMBERS, partial).outcome is not Outcome.ELECTED


@given(nearly_sound(), st.sampled_from(NAMES))
def test_never_bootstraps_while_a_primary_component_exists(reports: Reports, name: str) -> None:
    reports[name] = replace(stopped(name, -1), unit="active", answers=True, process=True, component="Primary")
    assert elect(MEMBERS, reports).outcome is Outcome.JOIN


@pytest.mark.parametrize(
    ("seqnos", "winner"), [((7, 9, 8), "n2"), ((7, 7, 7), "n1"), ((1, 9, 9), "n2"), ((0, 0, 1), "n3")]
)
def test_the_highest_position_wins_and_ties_go_to_the_lowest_id(seqnos: tuple[int, ...], winner: str) -> None:
    election = elect(MEMBERS, all_stopped(*seqnos))
    assert (election.outcome, election.winner) == (Outcome.ELECTED, winner)
    assert election.acts(winner) and not election.acts("n9")


def refused(reports: Reports, words: str, outcome: Outcome = Outcome.REFUSED) -> str | None:
    election = elect(MEMBERS, reports)
    assert election.outcome is outcome
    assert words in election.reason
    assert all(name in election.evidence for name in NAMES)
    return election.next_command


def test_reports_a_missing_member_with_the_next_command() -> None:
    reports = all_stopped(7, 9, 8)
    del reports["n3"]
    command = refused(reports, "no report from n3")
    assert command == f"ssh 10.0.0.2 trivet-agent database bootstrap --position {UUID}:9"


def test_different_histories_need_an_operator() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n3"] = replace(reports["n3"], uuid=OTHER_UUID)
    refused(reports, "UUIDs differ")


def test_unreadable_position_needs_an_operator() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n2"] = replace(reports["n2"], uuid="", seqno=-1, unreadable="InnoDB: corrupted")
    assert (
        refused(reports, "n2: InnoDB: corrupted") == f"ssh 10.0.0.3 trivet-agent database bootstrap --position {UUID}:8"
    )


def test_waits_for_position_recovery() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n2"] = replace(reports["n2"], seqno=-1)
    refused(reports, "n2 has not been recovered", Outcome.UNSETTLED)


@pytest.mark.parametrize("changes", [{"unit": "activating"}, {"process": True}, {"unit": "active", "answers": True}])
def test_running_server_has_no_final_position(changes: dict[str, object]) -> None:
    reports = all_stopped(7, 9, 8)
    reports["n1"] = stopped("n1", 7, **changes)
    refused(reports, "is running on n1", Outcome.UNSETTLED)


def test_does_not_interrupt_a_state_transfer() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n1"] = stopped("n1", 7, transfer="wsrep_sst_mariabackup")
    refused(reports, "state transfer is running on n1", Outcome.UNSETTLED)


def test_refuses_when_two_members_are_safe_to_bootstrap() -> None:
    reports = all_stopped(7, 9, 8)
    for name in ("n1", "n2"):
        reports[name] = replace(reports[name], safe_to_bootstrap=True)
    refused(reports, "n1, n2 are all marked as the last to leave")


def test_refuses_when_the_safe_to_bootstrap_member_is_behind() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n1"] = replace(reports["n1"], safe_to_bootstrap=True)
    refused(reports, "another member is ahead")


def test_stale_report_counts_as_missing() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n3"] = replace(reports["n3"], age_seconds=31.0)
    refused(reports, "n3 is older than 30 s")


def test_report_from_the_wrong_node_counts_as_missing() -> None:
    reports = all_stopped(7, 9, 8)
    reports["n3"] = reports["n2"]
    refused(reports, "n3 identifies itself as n2")


def test_without_any_position_there_is_no_command() -> None:
    assert elect(MEMBERS, {}).next_command is None


@given(any_report)
def test_report_round_trips_through_json(report: MemberReport) -> None:
    assert MemberReport.from_dict(report.to_dict()) == report


def test_rejects_an_invalid_report() -> None:
    with pytest.raises(TypeError):
        MemberReport.from_dict({"node": "n1", "seqno": "9"})


def test_cluster_start_during_a_converge() -> None:
    empty = {name: MemberReport(node=name, unit="inactive") for name in NAMES}
    assert start_mode(MEMBERS, empty) == "bootstrap"
    assert start_mode(MEMBERS, {"n1": empty["n1"]}) is None
    assert start_mode(MEMBERS, all_stopped(1, 2, 3)) is None
    crashed = {name: replace(stopped(name, -1), view_saved=True) for name in NAMES}
    assert can_auto_recover(MEMBERS, crashed)
    assert start_mode(MEMBERS, crashed) == "recover"
    joined = {**all_stopped(1, 2, 3), "n3": stopped("n3", -1, unit="active", answers=True, component="Primary")}
    assert start_mode(MEMBERS, joined) == "join"
    assert start_mode(MEMBERS[:1], {"n1": stopped("n1", 4)}) == "recover"


def test_the_evidence_has_a_line_for_every_member() -> None:
    reports = all_stopped(7, 9, 8)
    del reports["n2"]
    lines = format_evidence(MEMBERS, reports).splitlines()
    assert [line.split()[0] for line in lines] == ["node", *NAMES]
    assert "no report" in lines[2] and UUID in lines[1]
