# SPDX-License-Identifier: GPL-3.0-or-later
"""Sessions move between two real Redis servers, and every cache frontend gets the prefix of its release."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from tests.templates.edge import PACKAGES, Node, machines, until
from trivet.node.common.errors import AgentError
from trivet.node.health.external import Deadline
from trivet.node.services.application import magento
from trivet.node.services.application.sessions import SessionStore, copy


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with machines(tmp_path_factory.mktemp("sessions"), PACKAGES, [], 1) as (machine,):
        for port in (7001, 7002):
            machine.start(f"redis-{port}", f"redis-server --port {port} --requirepass secret --save ''")
            until(lambda port=port: machine.run("redis-cli", "-p", str(port), "ping").returncode == 0, 30)
        yield machine


def test_sessions_are_copied_with_their_lifetime(node: Node) -> None:
    source, target = (SessionStore(node.address, 7001 + number, number, "secret") for number in range(2))
    with source.connect(Deadline(60)) as old, target.connect(Deadline(60)) as new:
        for number in range(1000):
            old.ask("HSET", f"sess_{number}", "data", f"cart {number}")
        old.ask("EXPIRE", "sess_7", "3600")
        old.ask("SET", "zc:k:cache", "not a session")
        new.ask("HSET", "sess_logged_out", "data", "")
        copy(source, target, removes_others=True)
        assert (old.ask("DBSIZE"), new.ask("DBSIZE"), new.ask("HGET", "sess_7", "data")) == (1001, 1000, "cart 7")
        assert 3000 < int(str(new.ask("TTL", "sess_7"))) <= 3600
        new.ask("CONFIG", "SET", "maxmemory", "1")
        with pytest.raises(AgentError, match="increase redis_session_maxmemory_mib"):
            copy(source, target, removes_others=False)


def test_every_cache_frontend_and_preload_key_gets_the_prefix(node: Node) -> None:
    frontends = """[
        'default' => ['id_prefix' => '061_', 'backend_options' => ['remote' => ['preload_keys' => ['061_EAV:hash']]]],
        'stale_cache_enabled' => ['backend_options' => ['preload_keys' => ['061_SYSTEM']]],
    ]"""
    node.write("/tmp/env.php", f"<?php return ['cache' => ['frontend' => {frontends}]];")
    for prefix in ("t0123456789a_", "tfedcba98765_"):
        node.run("php", "-r", magento.REWRITE_ENV_PHP, "--", "/tmp/env.php", "/none", "", prefix).check_returncode()
        configured = json.loads(node.run("php", "-r", "echo json_encode(require '/tmp/env.php');").stdout)["cache"][
            "frontend"
        ]
        assert {item["id_prefix"] for item in configured.values()} == {prefix}
        assert configured["default"]["backend_options"]["remote"]["preload_keys"] == [f"{prefix}EAV:hash"]
        assert configured["stale_cache_enabled"]["backend_options"]["preload_keys"] == [f"{prefix}SYSTEM"]
