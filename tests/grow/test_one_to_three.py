# SPDX-License-Identifier: GPL-3.0-or-later
"""One server is operated, grows to three under load, and then loses its first node."""

from __future__ import annotations

import json
import shutil
import subprocess

from tests.failures.commands import describe_failures, on, trivet, trivet_json
from tests.grow.server import Server
from tests.labs import wait_until_healthy


def test_status_notes_the_missing_redundancy_and_exits_0(server: Server) -> None:
    assert "no redundancy" in trivet("status", server.env, "--fresh").stdout
    assert not on(server.names[0], "command -v keepalived || true")


def test_a_redeploy_fails_no_request(server: Server) -> None:
    report = server.under_load(lambda: trivet("redeploy", server.env, "--yes"))
    assert report.total.failures == 0, describe_failures(report)


def test_a_reboot_states_the_outage_and_needs_no_provider(server: Server) -> None:
    restart = ("node", "restart", server.env, "--all", "--reboot")
    plan = trivet_json(*restart, "--plan")
    assert plan["outage"] and "the shop will be down" in plan["warnings"][-1]
    started = on(server.names[0], "stat -c %Y /proc/1/cmdline; systemctl show -p InvocationID ssh")
    trivet(*restart, "--yes")
    assert on(server.names[0], "stat -c %Y /proc/1/cmdline; systemctl show -p InvocationID ssh") != started
    trivet("status", server.env, "--fresh")


def test_growth_fails_no_request_and_loses_nothing(server: Server) -> None:
    shutil.copytree(server.inventory, server.inventory.parent / "outdated" / server.inventory.name)
    # The probe fails a request whose session has lost its cart.
    report = server.under_load(lambda: print(trivet(*server.grow, timeout=2400).stdout))
    assert report.total.failures == 0, describe_failures(report)
    assert report.urls == (f"http://{server.lab.nodes[0].address}",)
    assert server.status_variable(0, "wsrep_cluster_weight") == "3"
    wait_until_healthy(server.env)
    server.assert_equal_bricks()
    assert "no redundancy" not in trivet("status", server.env).stdout


def test_a_converge_then_changes_nothing(server: Server) -> None:
    assert json.loads(trivet("converge", server.env, "--full", "--json").stdout.splitlines()[-1])["changed"] == 0


def test_the_outdated_inventory_is_refused(server: Server) -> None:
    outdated = server.inventory.parent / "outdated" / server.inventory.name
    result = subprocess.run(["trivet", "converge", str(outdated)], capture_output=True, text=True, timeout=300)
    assert result.returncode != 0 and "was set up" in " ".join(result.stderr.split())
    assert "gcomm://" + server.lab.nodes[0].address in on(server.names[0], "cat /etc/mysql/mariadb.conf.d/90-*")


def test_the_first_node_loses_power_and_no_order_is_lost(server: Server) -> None:
    server.assert_survives_the_first_node()
