# SPDX-License-Identifier: GPL-3.0-or-later
"""The documented procedures for edges. The tests depend on their order."""

from __future__ import annotations

import pytest

from tests.failures.commands import Run, healthy, incus, trivet
from tests.features import edges
from tests.features.lab import NAME
from tests.templates.edge import until
from trivet.api import converge, load_environment
from trivet.machines.ansible.secrets import read_vault, secrets_file, write_vault
from trivet.machines.lab import LabState

FIRST, SECOND = f"{NAME}-edge-1", f"{NAME}-edge-2"

pytestmark = pytest.mark.piece(number=6)


def status(edge: str) -> int:
    environment = load_environment(NAME)
    return edges.status(environment, next(one.address for one in environment.edges if one.name == edge))


def test_adds_an_edge_to_a_live_shop() -> None:
    trivet("lab", "up", NAME, "--like", LabState.load(NAME).like, "--edges", "2")
    trivet("converge", NAME, timeout=1800)
    until(lambda: status(FIRST) == status(SECOND) == 200)
    assert converge(load_environment(NAME), check=True, full=True).changed == 0


def test_new_secret_locks_out_an_edge_that_missed_the_converge() -> None:
    file = secrets_file(load_environment(NAME))
    vault = read_vault(file)
    del vault["trivet_secrets"]["edge_secret"]
    write_vault(file, vault)
    incus("stop", "--force", SECOND)
    run = Run("converge", NAME)
    assert run.ended() != 0 and SECOND in run.error + str(run.events[-1])
    until(lambda: status(FIRST) == 200, 30)
    incus("start", SECOND)
    until(lambda: status(SECOND) != 0)
    assert {status(SECOND) for _ in range(3)} == {503}


def test_removes_an_edge() -> None:
    lab = LabState.load(NAME)
    lab.edges.pop()
    lab.save()
    try:
        trivet("converge", NAME, timeout=1800)
    finally:
        incus("delete", "--force", SECOND)
    until(lambda: healthy(NAME) and SECOND not in trivet("status", NAME).stdout)
    assert status(FIRST) == 200
