# SPDX-License-Identifier: GPL-3.0-or-later
"""The files of the rabbitmq role, and HAProxy's configuration when RabbitMQ is enabled."""

from __future__ import annotations

import pytest

from tests.templates.conftest import SECRETS, Environment

CONF = "/etc/rabbitmq/rabbitmq.conf"
ENV = "/etc/rabbitmq/rabbitmq-env.conf"
LIVE = "/etc/rabbitmq/conf.d/90-trivet-live.conf"
DROP_IN = "/etc/systemd/system/rabbitmq-server.service.d/trivet.conf"
COOKIE = "/var/lib/rabbitmq/.erlang.cookie"
ON = {"rabbitmq_enabled": True}


def test_broker_listens_only_on_the_node_address(production: Environment) -> None:
    node = production.nodes[1]
    files = production.written("rabbitmq", node)
    assert files[CONF].settings["listeners.tcp.1"] == "192.0.2.12:5672"
    assert "DIST_PORT=25672" in files[ENV].lines
    assert 'SERVER_ADDITIONAL_ERL_ARGS="-kernel inet_dist_use_interface {192,0,2,12}"' in files[ENV].lines
    listens = [line for line in files["/etc/systemd/system/epmd.socket.d/trivet.conf"].lines if "ListenStream" in line]
    assert listens == ["ListenStream=", "ListenStream=127.0.0.1:4369", "ListenStream=192.0.2.12:4369"]


def test_broker_is_named_after_its_node(production: Environment) -> None:
    lines = production.written("rabbitmq", production.nodes[2])[ENV].lines
    assert "NODENAME=rabbit@production-3" in lines
    assert not [line for line in lines if "LONGNAME" in line]


def test_only_a_cluster_uses_pause_minority(production: Environment, integration: Environment) -> None:
    assert production.written("rabbitmq")[CONF].settings["cluster_partition_handling"] == "pause_minority"
    assert integration.written("rabbitmq")[CONF].settings["cluster_partition_handling"] == "ignore"


def test_only_a_cluster_member_reconnects_while_it_starts(production: Environment, integration: Environment) -> None:
    assert "/usr/local/bin/trivet-agent rabbitmq reconnect\n" in production.written("rabbitmq")[DROP_IN].content
    assert "reconnect" not in integration.written("rabbitmq")[DROP_IN].content


def test_schedulers_may_use_any_core(production: Environment) -> None:
    assert "Environment=RABBITMQ_SCHEDULER_BIND_TYPE=u" in production.written("rabbitmq")[DROP_IN].lines


def test_wal_fits_in_the_memory_limit(production: Environment) -> None:
    files = production.written("rabbitmq")
    limit = int(files[LIVE].settings["vm_memory_high_watermark.absolute"])
    assert limit == 256 * 2**20
    assert int(files[CONF].settings["raft.wal_max_size_bytes"]) == limit // 4


def test_max_message_size_is_equal_in_both_versions(production: Environment, on_trixie: Environment) -> None:
    name = "max_message_size"
    assert name not in production.written("rabbitmq")[CONF].settings
    assert on_trixie.written("rabbitmq")[CONF].settings[name] == str(128 * 2**20)
    own = on_trixie.written("rabbitmq", rabbitmq_extra_settings={name: 1000})[CONF]
    assert [line for line in own.lines if name in line] == [f"{name} = 1000"]


def test_only_the_broker_reads_its_secret(production: Environment) -> None:
    cookie = production.written("rabbitmq")[COOKIE]
    assert (cookie.owner, cookie.mode) == ("rabbitmq", "0400")
    assert cookie.content == SECRETS["rabbitmq_erlang_cookie"]


@pytest.mark.parametrize("plugin", ["rabbitmq_management", "rabbitmq_prometheus"])
def test_a_plugin_with_a_port_listens_on_127_0_0_1(plugin: str, production: Environment) -> None:
    files = production.written("rabbitmq", rabbitmq_plugins=[plugin])
    assert files["/etc/rabbitmq/enabled_plugins"].content == f"[{plugin}].\n"
    assert files[CONF].settings[f"{plugin.removeprefix('rabbitmq_')}.tcp.ip"] == "127.0.0.1"
    assert production.written("rabbitmq")["/etc/rabbitmq/enabled_plugins"].content == "[].\n"


def test_haproxy_has_rabbitmq_only_when_enabled(production: Environment) -> None:
    path = "/etc/haproxy/haproxy.cfg"
    assert "rabbitmq" not in production.written("haproxy")[path].content
    lines = production.written("haproxy", **ON)[path].lines
    assert "bind 127.0.0.1:5672" in lines
    servers = [line.split()[:3] for line in lines if 'agent-send "rabbitmq' in line]
    assert servers == [["server", name, f"{production.address(name)}:5672"] for name in production.nodes]
