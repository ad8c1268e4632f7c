# SPDX-License-Identifier: GPL-3.0-or-later
"""On an overloaded node, the health check is repeated with more time before a service is killed."""

from __future__ import annotations

import json

import pytest

from tests.unit import agent_views as views
from tests.unit.agent.test_agent_heal import FakeCluster, agents
from trivet.node.agent import overload
from trivet.node.agent.heal import load_incidents
from trivet.node.agent.symptoms import symptoms
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import KILL, RepairAction

SERVICES = ("database", "proxies", "session", "search", "web", "mount", "files")


def loaded(cluster, load):
    return views.change(cluster, "n1", "host", load=(load, 0.0, 0.0), vcpus=2)


def repeat_with(monkeypatch, cluster):
    """Make the repeated check return these facts. Return the list of its timeouts."""
    timeouts = []

    def run_transient(*words, seconds):
        timeouts.append(float(words[-1]))
        if cluster is None:
            raise AgentError("timed out")
        return json.dumps(cluster["n1"].to_dict())

    monkeypatch.setattr(overload, "run_transient", run_transient)
    return timeouts


def is_only_slow(cluster):
    view = views.view(cluster, "n1")
    (symptom,) = (item for item in symptoms(view) if item.remedy)
    return overload.is_only_slow(view, symptom)


@pytest.mark.parametrize("service", SERVICES)
def test_the_repeated_check_decides(monkeypatch, service):
    cluster = loaded(views.hung(views.healthy(), "n1", service), 30.0)
    for repeated, expected in ((views.healthy(), True), (cluster, False), (None, False)):
        repeat_with(monkeypatch, repeated)
        assert is_only_slow(cluster) is expected


def test_a_mount_that_times_out_in_the_new_process_is_hung(monkeypatch):
    cluster = loaded(views.hung(views.healthy(), "n1", "mount"), 30.0)
    repeat_with(monkeypatch, views.change(cluster, "n1", "files", mount_error="no answer in 29.7 s"))
    assert not is_only_slow(cluster)


def test_a_slow_redis_instance_is_not_killed_because_the_other_one_hangs(monkeypatch):
    repeat_with(monkeypatch, views.hung(views.healthy(), "n1", "cache"))
    assert is_only_slow(loaded(views.hung(views.healthy(), "n1", "session"), 30.0))


@pytest.mark.parametrize(
    ("service", "load", "expected"),
    [
        ("database", 2.0, []),
        ("proxies", 3.0, [4.5]),
        ("proxies", 6.0, [6.0]),
        ("database", 6.0, [12.0]),
        ("database", 90.0, [30.0]),
    ],
)
def test_the_timeout_grows_with_the_load(monkeypatch, service, load, expected):
    cluster = loaded(views.hung(views.healthy(), "n1", service), load)
    timeouts = repeat_with(monkeypatch, cluster)
    assert not is_only_slow(cluster)
    assert timeouts == expected


def test_a_stopped_service_is_started_without_another_check(monkeypatch):
    timeouts = repeat_with(monkeypatch, views.healthy())
    assert not is_only_slow(loaded(views.stopped(views.healthy(), "n1", "nginx"), 30.0))
    assert timeouts == []


def test_the_healer_spares_a_slow_database_and_keeps_its_attempts(tmp_path, monkeypatch):
    repeat_with(monkeypatch, views.healthy())
    with agents(FakeCluster(tmp_path), monkeypatch) as world:
        world.cluster = loaded(views.hung(world.cluster, "n1", "database"), 30.0)
        world.rounds(8)
        assert world.acts == []
        assert world.events("n1").count("repair deferred") == 2
        assert [incident.attempts for incident in load_incidents(world.places("n1").memory).values()] == [0]
        repeat_with(monkeypatch, world.cluster)
        world.rounds(4)
        assert world.acts == [("n1", RepairAction(KILL, ("mariadb",)))]
