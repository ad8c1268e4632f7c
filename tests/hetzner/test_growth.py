# SPDX-License-Identifier: GPL-3.0-or-later
"""One rented server grows to three behind the same load balancer."""

from __future__ import annotations

import re
import signal

import pytest

from tests.hetzner.api import Call
from tests.hetzner.conftest import Operator
from tests.hetzner.test_whole_way import FOR_A_SMALL_MACHINE, NODES, PROBE, assert_no_request_failed, await_health
from trivet.machines.lab.search_packages import SEARCH_DIRECTORY

pytestmark = pytest.mark.piece(number=2)


def test_init_creates_one_server(operator: Operator) -> None:
    shop = f"--shop demo --domain shop.example --search-packages {SEARCH_DIRECTORY}"
    place = f"--location fsn1 --network {operator.ground.private.subnet} --volume-gb 10"
    process = operator.start(f"init shop --provider hetzner --one-server {place} {shop} --yes")

    def interrupt(call: Call) -> None:
        if call.line == "POST /load_balancers":
            process.send_signal(signal.SIGINT)

    # The interruption leaves time to choose servers that fit on this machine.
    operator.api.after_call = interrupt
    operator.ended(process, 130)
    operator.api.after_call = lambda call: None
    settings = operator.home / "shop" / "group_vars" / "all" / "environment.yml"
    settings.write_text(re.sub("trivet_hetzner_server_types: .*", FOR_A_SMALL_MACHINE, settings.read_text()))
    operator.run("init shop --provider hetzner --yes")
    assert operator.api.project.names()["servers"] == NODES[:1]
    await_health(operator)


def test_growth_states_the_price_and_fails_no_request(operator: Operator) -> None:
    assert "the price per month rises" in operator.run("grow shop --plan")[-1]["warnings"][-1]
    assert_no_request_failed("grow", operator.run(f"grow shop --yes {PROBE}"))
    names = operator.api.project.names()
    assert names["servers"] == names["volumes"] == names["primary_ips"] == NODES
    assert len({address for _port, address in operator.ground.healthy_targets()}) == 3
    await_health(operator)


def test_destroy_removes_all_three(operator: Operator) -> None:
    operator.run("destroy shop --confirm shop")
    assert operator.api.project.names() == {}
