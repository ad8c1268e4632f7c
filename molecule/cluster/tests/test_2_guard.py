# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard's commands on real nodes, with their journal, units and shared volume."""

from __future__ import annotations

import json

from testinfra.host import Host

from tests.failures.commands import page_statuses, trivet_json
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until


def test_a_rule_is_previewed_applied_explained_and_undone(lab: LabState, nodes: list[Host]) -> None:
    assert 403 not in page_statuses(lab, "/marker/closed")
    change = trivet_json("guard", "deny", lab.name, "--path", "/marker/closed", "--for", "1h", "--yes")
    (rule,) = change["added"]
    assert (change["preview"]["refused"], change["problems"]) == (3, {})
    assert page_statuses(lab, "/index.php/Marker/closed/") == {403}
    traffic = trivet_json("guard", "top", lab.name)
    assert traffic["refused"] == 3 and traffic["rules"] == [{"name": rule["id"], "requests": 3, "refused": 3}]
    reference = nodes[0].check_output(
        "journalctl -t haproxy -o cat | grep -oP %s | tail -1", f"(?<=;{rule['id']};;)[^;]+"
    )
    (decision,) = trivet_json("guard", "why", lab.name, reference)
    assert (decision["rule"], decision["status"]) == (rule["id"], 403)

    nodes[0].check_output("systemctl reload haproxy")
    assert wait_until(lambda: page_statuses(lab, "/marker/closed") == {403}, 10, 0.5)

    def backed_up_version() -> int:
        return json.loads(nodes[0].run("cat /srv/shared/.trivet/guard.json").stdout or "{}").get("version")

    assert wait_until(lambda: backed_up_version() == change["version"], 60, 1)
    trivet_json("guard", "undo", lab.name)
    assert 403 not in page_statuses(lab, "/marker/closed")


def test_status_is_busy_during_maintenance(lab: LabState) -> None:
    trivet_json("guard", "maintenance", lab.name, "--yes")
    try:
        assert page_statuses(lab, "/") == {503}
        status = trivet_json("status", lab.name, code=1)
        assert [service for service, state in status["services"].items() if state != "healthy"] == ["guard"]
        assert not trivet_json("upscale", lab.name, "--size", "12", "--plan")["refusals"]
    finally:
        trivet_json("guard", "remove", lab.name, "maintenance")
    assert page_statuses(lab, "/") == {200}
