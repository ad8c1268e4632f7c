# SPDX-License-Identifier: GPL-3.0-or-later
"""A single node recovers from a session log of which a power cut has left a part unwritten."""

from __future__ import annotations

import pytest
from testinfra.host import Host

from tests.labs import wait_until_healthy
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until
from trivet.node.specs.redis import DATA_DIRECTORY, ENGINE, INSTANCES

pytestmark = pytest.mark.long

DIRECTORY = DATA_DIRECTORY.default / "session"
ZEROS = "head --bytes=4096 /dev/zero"


@pytest.mark.parametrize(
    ("appended", "copies"), [(ZEROS, 0), (rf"{ZEROS}; printf '*1\r\n'", 1)], ids=["zeros at the end", "zeros inside"]
)
def test_earlier_sessions_are_kept(lab: LabState, nodes: list[Host], appended: str, copies: int) -> None:
    node, terms = nodes[0], load_environment(lab.name).terms
    password = r"""$(sed -n 's/^requirepass "\(.*\)"/\1/p' /etc/redis/trivet/session.conf)"""
    client = f'REDISCLI_AUTH="{password}" {terms[ENGINE]}-cli -p {terms[INSTANCES["session"]]}'
    node.check_output(f"rm -rf {DIRECTORY}/damaged && {client} SET before-{copies} kept EX 3600")
    node.check_output(
        f"systemctl stop redis-session && ({appended}) >> $(ls {DIRECTORY}/appendonlydir/*.incr.aof)"
        " && systemctl start --no-block redis-session"
    )
    assert wait_until(lambda: node.run(f"{client} GET before-{copies}").stdout.strip() == "kept", 180, 2)
    assert len(node.run(f"ls {DIRECTORY}/damaged").stdout.split()) == copies
    wait_until_healthy(lab.name)
