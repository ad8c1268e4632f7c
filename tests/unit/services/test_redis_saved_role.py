# SPDX-License-Identifier: GPL-3.0-or-later
"""A former primary waits at its start only for a failover that can happen."""

from __future__ import annotations

import runpy

import pytest

from trivet.paths import collection_root

OWN, SECOND, THIRD = "192.0.2.1", "192.0.2.2", "192.0.2.3"


@pytest.mark.parametrize(
    ("sentinels", "flags", "primary"),
    [
        ((), "master", None),
        ((SECOND,), "s_down,master", OWN),
        ((SECOND, THIRD), "master", OWN),
        ((SECOND, THIRD), "s_down,master", SECOND),
        ((OWN, SECOND), "s_down,master", SECOND),
        ((SECOND,), "s_down,o_down,master", SECOND),
        ((SECOND,), "master,failover_in_progress", SECOND),
    ],
)
def test_waits_only_for_a_possible_failover(sentinels: tuple[str, ...], flags: str, primary: str | None) -> None:
    """Each Sentinel names this node at first, and another if it is queried again."""
    program = runpy.run_path(str(collection_root() / "roles/redis/files/redis-node"))
    settings = {"address": OWN, "peers": [SECOND, THIRD], "sentinel_port": 26379, "role_wait_seconds": 60}
    node = program["Node"]({**settings, "instances": {}, "sentinel": {"quorum": 2}})
    queried = set()

    def sentinel_view(address: str, _instance: str) -> dict[str, str]:
        if address not in sentinels:
            raise program["NoResponse"]("connection refused")
        view = {"ip": SECOND, "flags": "master"} if address in queried else {"ip": OWN, "flags": flags}
        queried.add(address)
        return view

    node.sentinel_view = sentinel_view
    assert node.known_primary("session") == primary
