# SPDX-License-Identifier: GPL-3.0-or-later
"""On an overloaded node, the healer kills a hung service, but not one whose health check is only slow.

Such a service does not block an upscale either.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from tests.failures.commands import healthy, on, sizes, trivet
from tests.labs import wait_until_healthy
from trivet.machines.lab import LabState
from trivet.node.common.wait import attempts

pytestmark = pytest.mark.piece(number=3)

SLOW_CLIENT = "/usr/local/bin/mariadb"
"""Precedes the real client in the path of the health check."""
WAIT_SECONDS = 240


def until(condition: Callable[[], object]) -> None:
    assert any(condition() for _ in attempts(WAIT_SECONDS, 2)), f"timed out after {WAIT_SECONDS} s"


@pytest.fixture
def node(lab: LabState) -> Iterator[str]:
    """A node with three busy processes per CPU."""
    wait_until_healthy(lab.name)
    name = lab.nodes[-1].name
    loops = "seq $((3 * $(nproc))) | xargs -P0 -n1 sh -c 'while :; do :; done'"
    on(name, f'systemd-run --collect --unit=busy --nice=19 --property=RuntimeMaxSec=600 sh -c "{loops}"')
    try:
        until(lambda: on(name, "awk -v cpus=$(nproc) '$1 > 2 * cpus' /proc/loadavg"))
        yield name
    finally:
        on(name, f"rm -f {SLOW_CLIENT}; systemctl stop busy")


def main_pid(node: str, unit: str) -> str:
    return on(node, f"systemctl show --value --property=MainPID {unit}").strip()


def test_a_working_database_is_not_killed(node: str) -> None:
    before = main_pid(node, "mariadb")
    script = r'#!/bin/sh\nsleep 3.2\nexec /usr/bin/mariadb "$@"\n'
    began = on(node, f"printf '{script}' >{SLOW_CLIENT}; chmod +x {SLOW_CLIENT}; date +%s").strip()

    def is_deferred() -> bool:
        assert main_pid(node, "mariadb") == before, "the healer killed MariaDB"
        return "mariadb is only slow" in on(node, f"journalctl --unit=trivet-heal --since=@{began}")

    until(is_deferred)


def test_a_frozen_service_is_still_killed(node: str, lab: LabState) -> None:
    for unit in ("haproxy", "mariadb", "trivet-shared"):
        before = main_pid(node, unit)
        on(node, f"systemctl kill --signal=SIGSTOP {unit}")
        until(lambda unit=unit, before=before: main_pid(node, unit) not in (before, "0"))
        wait_until_healthy(lab.name)
    print(on(node, "journalctl --unit=trivet-heal --output=cat --grep='^repair(ed| deferred)'"))


def test_a_slow_health_check_does_not_block_an_upscale(lab: LabState) -> None:
    if LabState.load(lab.name).size != "6":
        trivet("upscale", lab.name, "--size", "6", "--yes")
    wait_until_healthy(lab.name)
    before, node, client = sizes(lab.name), lab.nodes[-1].name, "/usr/local/sbin/gluster"
    script = r'#!/bin/sh\ncase "$*" in *summary*) sleep 3.2; esac\nexec /usr/sbin/gluster "$@"\n'
    on(node, f"printf '{script}' >{client}; chmod +x {client}")
    try:
        assert not healthy(lab.name)
        trivet("upscale", lab.name, "--size", "12", "--yes")
        assert not healthy(lab.name), "the health check is no longer slow"
    finally:
        on(node, f"rm -f {client}")
    assert len(after := sizes(lab.name)) == 1 and after != before
