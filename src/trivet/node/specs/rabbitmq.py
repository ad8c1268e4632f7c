# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of RabbitMQ."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import (
    Backend,
    Listen,
    Name,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
    member_port,
    optional_service,
)

ENABLED = optional_service("rabbitmq_enabled", "whether the environment has RabbitMQ")
PORT = Port(
    name="rabbitmq_port",
    default=5672,
    what="RabbitMQ: AMQP",
    setting=True,
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT),
)
DISTRIBUTION_PORT = member_port("rabbitmq_distribution_port", 25672, "RabbitMQ: traffic between the brokers")
EPMD_PORT = Port(
    name="rabbitmq_epmd_port",
    default=4369,
    what="Erlang port mapper (epmd), for finding the distribution port",
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE,),
)
HOME = Place(
    name="rabbitmq_home",
    default=Path("/var/lib/rabbitmq"),
    what="RabbitMQ's data, and the Erlang cookie that authenticates brokers and `erl_call`",
)
VIRTUAL_HOST = Name(name="rabbitmq_virtual_host", default="shop", what="virtual host of the application", setting=True)
USER = Name(name="rabbitmq_user", default="shop", what="user of the application", setting=True)

BROKER = Backend(
    name="rabbitmq",
    servers=PORT,
    asks="rabbitmq",
    chooses="least connections",
    local=local_port("rabbitmq_local_port", 5672, "HAProxy → RabbitMQ"),
)

SPEC = ServiceSpec(
    service="rabbitmq",
    units=(Unit(name="rabbitmq-server"),),
    ports=(PORT, DISTRIBUTION_PORT, EPMD_PORT),
    places=(HOME,),
    names=(VIRTUAL_HOST, USER),
    backends=(BROKER,),
    drainable=True,
    enabled=ENABLED,
    secrets=("rabbitmq_password", "rabbitmq_erlang_cookie"),
)
