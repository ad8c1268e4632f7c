# SPDX-License-Identifier: GPL-3.0-or-later
"""The healer repairs brokers that keep running after a component has crashed, as it does on a full disk."""

from __future__ import annotations

import shlex

import pytest

from tests.failures.commands import on, trivet_json
from tests.features.brokers import Brokers
from tests.features.messages import fetch, send
from tests.labs import wait_until_healthy
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=3)

MESSAGES = [f"message {number}".encode() for number in range(50)]
STOP_REPLICAS = (
    "[ra:stop_server(quorum_queues, {element(1, amqqueue:get_pid(Q)), node()})"
    " || Q <- rabbit_amqqueue:list_local_quorum_queues()]."
)


@pytest.mark.parametrize(
    ("count", "expression", "finding"),
    [
        pytest.param(1, STOP_REPLICAS, "not running its replica", id="replicas of one"),
        pytest.param(3, "mnesia:stop().", "its metadata store crashed", id="metadata store of all"),
    ],
)
def test_brokers_recover_and_keep_their_messages(
    lab: LabState, brokers: Brokers, count: int, expression: str, finding: str
) -> None:
    send(brokers.proxies, queue := f"crashed-{count}", MESSAGES)
    for node in lab.nodes[:count]:
        on(node.name, f"rabbitmqctl eval {shlex.quote(expression)}")
    assert finding in str(trivet_json("status", lab.name, "--fresh", code=2))
    print(f"healthy after {wait_until_healthy(lab.name):.0f} s")
    assert sorted(fetch(brokers.proxies, queue, len(MESSAGES), 60)) == sorted(MESSAGES)
