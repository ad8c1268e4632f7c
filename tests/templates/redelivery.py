# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a broker's definitions do with messages whose consumers disconnect repeatedly.

``test_rabbitmq_broker.py`` runs this script next to the broker of each Debian release, and reads its JSON output.
"""

from __future__ import annotations

import contextlib
import json
import sys
import time
from typing import Any

import pika

from trivet.node.health.external import NoAnswer
from trivet.node.services.rabbitmq import queries
from trivet.node.services.rabbitmq.broker import Broker, BrokerError
from trivet.node.services.rabbitmq.dead_letters import NAME
from trivet.node.services.rabbitmq.definitions import Definitions

BROKER = Broker(f"rabbit@{sys.argv[1]}")
ADDRESS = sys.argv[2]
DEFINITIONS = Definitions("trivet-test", "shop", "shop", "not-a-secret-0123", "quorum")
MESSAGES = 100
CONSUMERS = 30
START_SECONDS = 300.0
LARGE_BYTES = 20 * 2**20
RETURNS = 25
"""More than RabbitMQ 4's default delivery limit."""


def connect() -> pika.BlockingConnection:
    login = pika.PlainCredentials(DEFINITIONS.user, DEFINITIONS.password)
    return pika.BlockingConnection(pika.ConnectionParameters(ADDRESS, 5672, DEFINITIONS.virtual_host, login))


def publish(queue: str, count: int, more: bytes = b"") -> None:
    connection = connect()
    channel = connection.channel()
    channel.queue_declare(queue, durable=True)
    channel.confirm_delivery()
    for number in range(count):
        channel.basic_publish(
            "", queue, str(number).encode() + more, pika.BasicProperties(delivery_mode=2), mandatory=True
        )
    connection.close()


def end_a_consumer(queue: str, *, handles_one: bool) -> list[bytes]:
    """Start and stop a consumer. Return the messages that it handled.

    Like Magento's consumers it has no prefetch limit, so all messages are requeued when it stops.
    """
    connection = connect()
    channel = connection.channel()
    method, _, body = next(channel.consume(queue, inactivity_timeout=5.0))
    if method is not None and handles_one:
        channel.basic_ack(method.delivery_tag)
    connection.close()
    return [body] if method is not None and handles_one else []


def left(queue: str) -> list[bytes]:
    connection = connect()
    channel = connection.channel()
    bodies = []
    method, _, body = channel.basic_get(queue, auto_ack=True)
    while method is not None:
        bodies.append(body)
        method, _, body = channel.basic_get(queue, auto_ack=True)
    connection.close()
    return bodies


def set_policy(queue: str, definition: str) -> None:
    """Set an application policy, which overrides Trivet's."""
    name, host = f'<<"{queue}">>', f'<<"{DEFINITIONS.virtual_host}">>'
    BROKER.evaluate(f'rabbit_policy:set({host}, {name}, {name}, [{definition}], 5, <<"queues">>, <<"me">>)', 20.0)


def counted(seconds: float, count: int) -> int:
    """Return the dead letter count from ``status``, which the broker updates every five seconds."""
    end = time.monotonic() + seconds
    while (reported := int(BROKER.evaluate(queries.STATUS, 20.0)["dead_letters"])) != count and time.monotonic() < end:
        time.sleep(0.5)
    return reported


def wait_for_broker() -> None:
    end = time.monotonic() + START_SECONDS
    while time.monotonic() < end:
        with contextlib.suppress(NoAnswer, BrokerError):
            if BROKER.evaluate("rabbit:is_running()", 5.0):
                break
        time.sleep(0.5)


def main() -> None:
    wait_for_broker()
    results: dict[str, Any] = {"changed": DEFINITIONS.apply(BROKER), "changed_again": DEFINITIONS.apply(BROKER)}
    publish("large", 1, b"x" * LARGE_BYTES)
    results["large"] = len(left("large"))
    publish("orders", MESSAGES)
    handled = [body for _ in range(CONSUMERS) for body in end_a_consumer("orders", handles_one=True)]
    results["orders"] = len({*handled, *left("orders")})
    set_policy("own-policy", '{<<"max-length">>, 1000}')
    publish("own-policy", MESSAGES)
    for _ in range(RETURNS):
        end_a_consumer("own-policy", handles_one=False)
    results["own_policy"] = len(left("own-policy"))
    if "dead letter queue" in results["changed"]:
        set_policy("soon", f'{{<<"delivery-limit">>, 2}}, {{<<"dead-letter-exchange">>, <<"{NAME}">>}}')
        publish("soon", MESSAGES)
        for _ in range(4):
            end_a_consumer("soon", handles_one=False)
        results["counted"] = counted(15.0, MESSAGES)
        results["set_aside"] = len(left(NAME))
    print(json.dumps(results))


if __name__ == "__main__":
    main()
