# SPDX-License-Identifier: GPL-3.0-or-later
"""What a converge does when a node fails to read or write its record."""

from unittest.mock import Mock

import pytest

from trivet.errors import RemoteError
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Environment, Node
from trivet.operations import drift

SYNC_FAILED = RemoteResult("shop-1", 1, '{"error": "sync: Input/output error"}', "")
UNREACHABLE = RemoteResult.unreachable("shop-1", "timed out")
EARLIER_AGENT = RemoteResult("shop-1", 2, "", "trivet-agent: error: invalid choice: 'drift'")
NOT_RECORDED = [drift.Drift("nginx", "shop-1", "no earlier converge is recorded")]


@pytest.fixture
def records(tmp_path, monkeypatch):
    monkeypatch.setattr(drift, "role_fingerprints", lambda *_: {"nginx": "abc"})
    (tmp_path / "checks").touch()
    environment = Environment(
        name="shop", inventory=tmp_path, nodes=(Node("shop-1", 1, "192.0.2.11"),), gateways=(), size="6", domains=()
    )

    def responding(result):
        nodes = Mock(environment=environment, parse_response=Nodes.parse_response, in_parallel=map)
        nodes.send.return_value = result
        return drift.DriftRecords(nodes, {"nginx"}, ())

    return responding


@pytest.mark.parametrize(("result", "reason"), [(SYNC_FAILED, "Input/output error"), (UNREACHABLE, "timed out")])
def test_converge_fails_unless_its_files_are_on_disk(records, tmp_path, result, reason):
    with pytest.raises(RemoteError, match=f"may not be on disk: shop-1.*{reason}"):
        records(result).record([], tmp_path / "checks")


def test_earlier_agent_does_not_fail_a_converge(records, tmp_path):
    assert records(EARLIER_AGENT).record([], tmp_path / "checks") == NOT_RECORDED


@pytest.mark.parametrize("result", [SYNC_FAILED, UNREACHABLE, EARLIER_AGENT])
def test_role_runs_if_its_record_cannot_be_read(records, result):
    assert records(result).check() == NOT_RECORDED
