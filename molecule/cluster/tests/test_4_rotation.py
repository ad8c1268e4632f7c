# SPDX-License-Identifier: GPL-3.0-or-later
"""Upscale all three nodes under load without a failed request."""

from __future__ import annotations

import json

import pytest
from testinfra.host import Host

from tests.deploying import RATE
from tests.failures.commands import page_statuses
from trivet.api import Environment, measured
from trivet.changes.run.directories import reports_directory
from trivet.changes.run.events import Progressed, StepEnded
from trivet.machines.lab import Lab, LabState
from trivet.node.specs.sizing import sizing
from trivet.paths import state_directory

pytestmark = pytest.mark.core

LEAST_REQUESTS = 60 * RATE


def test_upscale_under_load(lab: LabState, nodes: list[Host]) -> None:
    """Two nodes need no playbook. The third has a changed file, so Ansible configures it."""
    environment, events, changes = Environment.load(lab.name), [], []
    nodes[1].check_output("echo '# edited' >>/etc/nginx/nginx.conf")

    def listen(event) -> None:
        print(event)
        events.append(event)
        # A rule needs no lease, and reaches the node that is out when it returns.
        if isinstance(event, StepEnded) and event.step == "stop" and not changes:
            changes.append(environment.guard.deny(["/marker/resizing"]))
            assert page_statuses(lab, "/marker/resizing") == {403}

    report, rollout = measured(
        environment.description, RATE, lambda listener: environment.upscale("12", listener=listener), listener=listen
    )
    (state_directory() / lab.name / "rotation-report.json").write_text(json.dumps(report.to_json()))
    assert len(changes) == 1 and not environment.guard.rules().problems
    assert page_statuses(lab, "/marker/resizing") == {403}
    environment.guard.undo()
    assert report.total.failures == 0, report.failures
    assert report.total.requests >= LEAST_REQUESTS
    assert report.orders.acknowledged > 0
    assert report.orders.found == report.orders.acknowledged
    assert report.orders.verified
    assert sorted({time.node for time in rollout.times}) == sorted(node.name for node in lab.nodes)
    target = LabState.load(lab.name).node_size("12")
    assert {(node.cpus, node.memory_mib) for node in Lab(lab.name).status().nodes} == {(target.cpus, target.memory_mib)}
    assert [line["kind"] for line in rollout.lines][-2:] == ["snapshot", "done"]
    by_ansible = [event.node for event in events if isinstance(event, Progressed) and "with Ansible" in event.text]
    assert by_ansible == [lab.nodes[1].name]
    assert not nodes[1].file("/etc/nginx/nginx.conf").contains("edited")
    for node in nodes:
        memory_mib = int(node.check_output("awk '/MemTotal/ {print int($2 / 1024)}' /proc/meminfo"))
        sized = sizing({"cpus": target.cpus, "memory_mib": memory_mib})
        assert (
            int(node.check_output("mariadb -Ne 'SELECT @@innodb_buffer_pool_size >> 20'"))
            >= sized["mariadb_buffer_pool_mib"]
        )
        assert f"-Xmx{sized['search_heap_mib']}m" in node.check_output("ps -ww -o args= -C java")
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
