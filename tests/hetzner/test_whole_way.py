# SPDX-License-Identifier: GPL-3.0-or-later
"""Provision a shop, upscale it and replace a machine under load, then destroy it: `bin/test hetzner`.

The tests run in order, as one piece: each further piece would provision and converge the shop again. The API fails
intermittently throughout, before or after a request takes effect.
"""

from __future__ import annotations

import http.client
import json
import re
import signal
import socket
import threading
import time
from typing import Any

import pytest

from tests.hetzner.api import CALLS_AN_HOUR, TOKEN, Call, Fault
from tests.hetzner.conftest import Operator
from trivet.containers.shell import run
from trivet.machines.lab.search_packages import SEARCH_DIRECTORY

NODES = ["shop-1", "shop-2", "shop-3"]
PROBE = "--probe 10"
FOR_A_SMALL_MACHINE = """\
trivet_hetzner_server_types: {"6": small, "12": larger}
trivet_balancer_check_interval_seconds: 3
trivet_balancer_check_failures: 2
trivet_balancer_check_timeout_seconds: 3"""
HANGS_SECONDS = 45


@pytest.fixture(autouse=True)
def failing_api(operator: Operator) -> None:
    operator.api.faults = [
        Fault("(POST|DELETE) .*", "server_error", times=999, done=True, every=3),
        Fault(".*", "server_error", times=999, every=41),
    ]


def on(operator: Operator, node: str, script: str) -> str:
    instance = operator.ground.instance(operator.api.project.get("servers", node))
    return run(["incus", "exec", instance, "--", "sh", "-c", script]).strip()


def await_health(operator: Operator) -> None:
    deadline = time.monotonic() + 300
    while (status := operator.start("status shop --fresh")).wait(300) != 0 and time.monotonic() < deadline:
        time.sleep(5)
    assert json.loads(operator.ended(status).splitlines()[-1])["state"] == "healthy"


def assert_no_request_failed(what: str, events: list[dict[str, Any]]) -> None:
    [report] = [event for event in events if event.get("event") == "probe report"]
    print(f"{what}: {report['total']}; orders: {report.get('orders')}")
    assert report["total"]["requests"] > 200 and report["total"]["failures"] == 0


def assert_brick_on_volume(operator: Operator, node: str) -> None:
    assert on(operator, node, "findmnt --noheadings --output FSTYPE --target /srv/glusterfs/shared/brick") == "ext4"


def test_ctrl_c_leaves_a_resumable_inventory(operator: Operator) -> None:
    shop = f"--shop demo --domain shop.example --search-packages {SEARCH_DIRECTORY}"
    place = f"--location fsn1 --network {operator.ground.private.subnet} --volume-gb 10"
    process = operator.start(f"init shop --provider hetzner {place} {shop} --yes")

    def interrupt(call: Call) -> None:
        if call.line == "POST /load_balancers" and call.status == 201:
            process.send_signal(signal.SIGINT)

    operator.api.after_call = interrupt
    output = operator.ended(process, 130)
    operator.api.after_call = lambda call: None
    assert output.index('"monthly"') < output.index("creating the") and "end billing: trivet destroy shop" in output
    assert operator.api.project.names() == {"networks": ["shop"], "load_balancers": ["shop"]}
    settings = operator.home / "shop" / "group_vars" / "all" / "environment.yml"
    settings.write_text(re.sub("trivet_hetzner_server_types: .*", FOR_A_SMALL_MACHINE, settings.read_text()))


def test_second_run_completes_the_shop(operator: Operator) -> None:
    def lift_rate_limit(call: Call) -> None:
        if call.status == 429:
            operator.api.calls_left = CALLS_AN_HOUR

    operator.api.calls_left = -5
    operator.api.after_call = lift_rate_limit
    [address] = operator.run("init shop --provider hetzner --yes")[-1]["addresses"]
    operator.api.after_call = lambda call: None
    assert {429, 500} < {call.status for call in operator.api.calls}
    names = operator.api.project.names()
    assert names["servers"] == names["volumes"] == names["primary_ips"] == NODES
    assert address == operator.ground.lab.address(5)
    client = http.client.HTTPConnection(address, timeout=30)
    client.request("GET", "/", headers={"Host": "shop.example"})
    assert client.getresponse().status == 200
    await_health(operator)


def test_nodes_are_firewalled_and_have_no_token(operator: Operator) -> None:
    for node in NODES:
        assert_brick_on_volume(operator, node)
        public = operator.api.project.get("servers", node)["public_net"]["ipv4"]["ip"]
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((public, 80), timeout=5)
        assert on(operator, node, f"grep -rls {TOKEN} /etc /root /var/lib/trivet || true") == ""
    assert not [file for file in operator.home.rglob("*") if file.is_file() and TOKEN.encode() in file.read_bytes()]
    assert [problem for problem in operator.run("doctor shop")[0]["problems"] if problem["stops"]] == []


def test_upscale_under_load_survives_a_hanging_resize(operator: Operator) -> None:
    project = operator.api.project
    project.hanging.add("change_server_type")

    def unblock_later(call: Call) -> None:
        if call.line.endswith("change_type"):
            threading.Timer(HANGS_SECONDS, project.hanging.clear).start()

    operator.api.after_call = unblock_later
    assert_no_request_failed("upscale", operator.run(f"upscale shop --size 12 --yes {PROBE}"))
    operator.api.after_call = lambda call: None
    for node in NODES:
        assert (on(operator, node, "nproc"), project.get("servers", node)["primary_disk_size"]) == ("2", 40)
        assert_brick_on_volume(operator, node)


def test_replace_under_load_resumes_after_a_failed_detach(operator: Operator) -> None:
    project = operator.api.project
    await_health(operator)
    on(operator, "shop-1", "echo kept >/srv/shared/before-the-replacement")
    old = project.get("servers", "shop-2")
    project.sticking = True
    project.failing.add("detach_volume")
    # No injected fault may hide a failed detach action.
    faults, operator.api.faults = operator.api.faults, []
    halted = operator.run(f"node replace shop --node shop-2 --yes {PROBE}", 2)
    assert "cannot detach the volume shop-2" in str(halted)
    assert_no_request_failed("replace, until it halts", halted)
    project.failing.clear()
    operator.api.faults = faults
    assert_no_request_failed("replace, resumed", operator.run(f"rollout resume shop {PROBE}"))
    project.sticking = False
    new = project.get("servers", "shop-2")
    assert new["id"] != old["id"] and new["public_net"]["ipv4"] == old["public_net"]["ipv4"]
    assert new["server_type"]["name"] == "larger", "the upscale must have recorded the new size"
    assert_brick_on_volume(operator, "shop-2")
    assert on(operator, "shop-2", "cat /srv/glusterfs/shared/brick/before-the-replacement") == "kept"
    assert (443, new["private_net"][0]["ip"]) in operator.ground.healthy_targets()


def test_web_node_scales_out_and_in(operator: Operator) -> None:
    await_health(operator)
    before = operator.api.project.names()
    assert_no_request_failed("scale-out", operator.run(f"web scale-out shop --web 1 --size 6 --yes {PROBE}"))
    assert len(operator.api.project.names()["servers"]) == 4
    operator.run("web scale-in shop --web 1 --yes")
    # Actions finish only on a request. If the response to the deletion was lost, none has waited for it.
    operator.api.project.tick()
    assert operator.api.project.names() == before


def test_destroy_leaves_no_resources(operator: Operator) -> None:
    assert len(operator.run("destroy shop --plan")[0]["things"]) == 14
    operator.run("destroy shop --confirm shop")
    assert operator.api.project.names() == {}
    deadline = time.monotonic() + 60
    # The response with the last action may have been lost.
    while operator.ground.left() and time.monotonic() < deadline:
        time.sleep(1)
    assert operator.ground.left() == []
