# SPDX-License-Identifier: GPL-3.0-or-later
"""Upscale all three nodes under load without a failed request."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from testinfra.host import Host

from tests.deploying import RATE
from trivet.api import Environment, measured
from trivet.changes.run.directories import reports_directory
from trivet.machines.lab import Lab, LabState
from trivet.node.specs.gateway import CERTIFICATE_FILE
from trivet.paths import state_directory

pytestmark = pytest.mark.core

LEAST_REQUESTS = 140 * RATE


def served(node: Host, address: str) -> str:
    """Return the fingerprint and expiry date of the certificate served at an address."""
    connect = f"openssl s_client -connect {address}:443 </dev/null 2>/dev/null"
    return node.check_output(f"{connect} | openssl x509 -noout -fingerprint -enddate")


@pytest.fixture
def ending(lab: LabState, nodes: list[Host]) -> str:
    """Install a certificate that expires tomorrow on all nodes."""
    new = "openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=shop.example -keyout /dev/stdout"
    pem = nodes[0].check_output(f"{new} 2>/dev/null")
    for node in nodes:
        node.check_output(f"echo '{pem}' >{CERTIFICATE_FILE.default} && systemctl reload haproxy")
    return served(nodes[0], lab.nodes[0].address)


def test_upscale_under_load(lab: LabState, nodes: list[Host], ending: str, tmp_path: Path) -> None:
    environment = Environment.load(lab.name)
    report, rollout = measured(
        environment.description, RATE, lambda listener: environment.upscale("12", listener=listener), listener=print
    )
    (state_directory() / lab.name / "rotation-report.json").write_text(json.dumps(report.to_json()))
    assert report.total.failures == 0, report.failures
    assert report.total.requests >= LEAST_REQUESTS
    assert report.orders.acknowledged > 0
    assert report.orders.found == report.orders.acknowledged
    assert report.orders.verified
    assert sorted({time.node for time in rollout.times}) == sorted(node.name for node in lab.nodes)
    target = LabState.load(lab.name).node_size("12")
    assert {(node.cpus, node.memory_mib) for node in Lab(lab.name).status().nodes} == {(target.cpus, target.memory_mib)}
    assert [line["kind"] for line in rollout.lines][-2:] == ["snapshot", "done"]
    renewed = {served(nodes[0], node.address) for node in lab.nodes}
    assert len(renewed) == 1 and ending not in renewed
    # An earlier lab with this name may have left reports.
    newest = max(reports_directory(lab.name).glob("*-resize.json"), key=lambda path: path.stat().st_mtime)
    saved = json.loads(newest.read_text())
    assert saved["ok"] is True, saved


def test_search_engines_keep_no_startup_settings(nodes: list[Host], lab: LabState) -> None:
    for node in nodes:
        # Each engine starts with a low priority.
        started = node.check_output("systemctl show --property MainPID --value opensearch")
        threads = node.check_output(f"ps -L -o ni= -p {started}").split()
        assert set(threads) == {"0"}
        assert not node.file("/run/systemd/system/opensearch.service.d/trivet-begun.conf").exists
    # The warm-up index must be gone.
    indices = nodes[0].check_output(
        f"curl -sf 'http://{lab.nodes[0].address}:9200/_cat/indices?h=index&expand_wildcards=all'"
    )
    assert indices.split() and "trivet-warm" not in indices
