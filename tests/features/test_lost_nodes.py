# SPDX-License-Identifier: GPL-3.0-or-later
"""Power loss of one node, and of all nodes."""

from __future__ import annotations

import time
import uuid

import pytest

from tests.failures.commands import incus, on
from tests.features import solr
from tests.features.brokers import Brokers
from tests.features.messages import fetch, send
from tests.labs import wait_until_healthy
from trivet.containers.power import power_off
from trivet.machines.lab import LabState

pytestmark = [pytest.mark.piece(number=3), pytest.mark.usefixtures("environment")]

MESSAGES = [f"message {number}".encode() for number in range(200)]


def test_messages_and_documents_survive_the_loss_of_a_node(lab: LabState, brokers: Brokers) -> None:
    lost, other = solr.active_and_other(lab)
    send(brokers.direct[lost], "accepted", MESSAGES)
    solr.add(other, name := uuid.uuid4().hex, commit=True)
    power_off(lost)
    began = time.monotonic()
    try:
        assert sorted(fetch(brokers.direct[other], "accepted", len(MESSAGES), 60)) == sorted(MESSAGES)
        print(f"messages were read after {time.monotonic() - began:.0f} s")
        time.sleep(3)
        assert name in solr.found(other)
        print(f"Solr responded after {time.monotonic() - began:.0f} s")
    finally:
        incus("start", lost)
    wait_until_healthy(lab.name)
    assert solr.active_and_other(lab)[0] != lost and name in solr.found(lost)


def test_messages_and_documents_survive_a_power_cut_of_all_nodes(lab: LabState, brokers: Brokers) -> None:
    names = [node.name for node in lab.nodes]
    send(brokers.proxies, "kept", MESSAGES)
    solr.add(names[0], document := uuid.uuid4().hex, commit=True)
    power_off(*names)
    incus("start", *names)
    print(f"healthy after {wait_until_healthy(lab.name):.0f} s")
    assert [on(name, "systemctl is-active rabbitmq-server") for name in names] == ["active\n"] * 3
    assert sorted(fetch(brokers.proxies, "kept", len(MESSAGES), 60)) == sorted(MESSAGES)
    assert document in solr.found(names[0])
