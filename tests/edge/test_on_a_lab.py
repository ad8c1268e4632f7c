# SPDX-License-Identifier: GPL-3.0-or-later
"""What the manual tells an operator to do with edges. The tests follow one another.

TRIVET_EDGE_LAB names a three-node lab with a shop. It gets two edges, and loses the second.
"""

from __future__ import annotations

import os
from contextlib import closing
from http.client import HTTPSConnection

import pytest

from tests.failures.commands import Run, healthy, incus, trivet
from tests.templates.edge import UNVERIFIED, until
from trivet.api import converge, load_environment
from trivet.machines.ansible.secrets import read_vault, secrets_file, write_vault
from trivet.machines.lab import LabState

LAB = os.environ.get("TRIVET_EDGE_LAB", "")
FIRST, SECOND = f"{LAB}-edge-1", f"{LAB}-edge-2"

pytestmark = pytest.mark.skipif(not LAB, reason="TRIVET_EDGE_LAB names no lab")


def status(edge: str) -> int:
    """Of a page that only the nodes have; 0 when nobody answers."""
    lab = load_environment(LAB)
    (address,) = [one.address for one in lab.edges if one.name == edge]
    try:
        with closing(HTTPSConnection(address, context=UNVERIFIED, timeout=60)) as connection:
            connection.request("GET", f"/?{os.urandom(4).hex()}", headers={"Host": lab.domain})
            return connection.getresponse().status
    except OSError:
        return 0


def test_edges_are_added_to_a_shop_that_serves() -> None:
    trivet("lab", "up", LAB, "--like", LabState.load(LAB).like, "--edges", "2")
    trivet("converge", LAB, timeout=1800)
    until(lambda: status(FIRST) == status(SECOND) == 200)
    assert converge(load_environment(LAB), check=True).changed == 0


def test_a_new_secret_shuts_out_the_edge_that_a_converge_did_not_reach() -> None:
    file = secrets_file(load_environment(LAB))
    vault = read_vault(file)
    del vault["trivet_secrets"]["edge_secret"]
    write_vault(file, vault)
    incus("stop", "--force", SECOND)
    run = Run("converge", LAB)
    assert run.ended() != 0 and SECOND in run.error + str(run.events[-1])
    until(lambda: status(FIRST) == 200, 30)
    incus("start", SECOND)
    until(lambda: status(SECOND) != 0)
    assert {status(SECOND) for _ in range(3)} == {503}


def test_an_edge_is_removed() -> None:
    lab = LabState.load(LAB)
    lab.edges.pop()
    lab.save()
    try:
        trivet("converge", LAB, timeout=1800)
    finally:
        incus("delete", "--force", SECOND)
    until(lambda: healthy(LAB) and SECOND not in trivet("status", LAB).stdout)
    assert status(FIRST) == 200
