# SPDX-License-Identifier: GPL-3.0-or-later
"""Drain flags and the resulting agent check responses."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from trivet.node.agent.drain import SERVICES, expand_services
from trivet.node.agent.serve import check_response
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import NodeConfig
from trivet.node.services.gateway.drain import require_balancer
from trivet.node.services.proxy.haproxy import BACKEND_SERVICES


@pytest.fixture
def flags(tmp_path: Path) -> FlagFiles:
    return FlagFiles(tmp_path / "drain")


def test_flag_drains_only_its_service(flags: FlagFiles) -> None:
    flags.set("web", "rotation-1", 60)
    assert check_response("web", flags) == "up 0%"
    assert {check_response(service, flags) for service in SERVICES if service != "web"} == {"up 100%"}
    assert flags.clear("web")
    assert not flags.clear("web")
    assert check_response("web", flags) == "up 100%"


def test_renewal_keeps_the_start_time_only_for_the_same_owner(flags: FlagFiles) -> None:
    first = flags.set("web", "one", 60)
    time.sleep(0.01)
    assert flags.set("web", "one", 120).since == first.since
    assert flags.set("web", "two", 60).since > first.since


def test_expired_flag_is_ignored_and_removed(flags: FlagFiles) -> None:
    flags.set("web", "one", -1)
    flags.set("redis", "one", 60)
    assert check_response("web", flags) == "up 100%"
    assert flags.remove_expired() == ["web"]
    assert not (flags.directory / "web").exists()
    assert flags.get("redis") is not None


@pytest.mark.parametrize("content", ["", "{", "[]", '{"owner": "x"}', '{"owner": "x", "since": 1, "expires": "soon"}'])
def test_unreadable_flag_is_ignored(flags: FlagFiles, content: str) -> None:
    flags.directory.mkdir()
    (flags.directory / "web").write_text(content, encoding="utf-8")
    assert check_response("web", flags) == "up 100%"
    assert flags.remove_expired() == []


@pytest.mark.parametrize("question", ["", "unknown", "../web", "web\0"])
def test_unknown_service_is_never_drained(flags: FlagFiles, question: str) -> None:
    flags.set("web", "one", 60)
    assert check_response(question, flags) == "up 100%"


def test_redis_primary_is_never_drained(flags: FlagFiles) -> None:
    for service in SERVICES:
        flags.set(service, "one", 60)
    answers = {backend: check_response(service, flags) for backend, service in BACKEND_SERVICES.items()}
    taken = {backend for backend, said in answers.items() if said == "up 100%"}
    assert taken == {"redis_cache_primary", "redis_session_primary", "solr"}
    assert set(answers.values()) == {"up 0%", "up 100%"}


def test_all_means_every_service() -> None:
    assert expand_services("all", {"settings": {"trivet_gateway_mode": "balancer"}}) == SERVICES
    assert {*SERVICES} - {*expand_services("all", {})} == {"gateway"}
    assert expand_services("web", {}) == ("web",)


def test_a_gateway_is_drained_only_behind_a_balancer() -> None:
    node = NodeConfig("shop", "n1", 1, "192.0.2.11", "eth0", ())
    with pytest.raises(AgentError, match="shop has no balancer to drain from"):
        require_balancer(node)
