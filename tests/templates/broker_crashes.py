# SPDX-License-Identifier: GPL-3.0-or-later
"""End the components of a running broker that a full disk can end, and print what its health check reports.

``test_rabbitmq_broker.py`` runs this script next to the broker of each Debian release, and reads its JSON output.
"""

from __future__ import annotations

import json
import sys
from typing import Any

from redelivery import BROKER, DEFINITIONS, left, publish, wait_for_broker

from trivet.node.services.rabbitmq.cluster import Member

SECONDS = 20.0
MEMBER = Member(sys.argv[1], ())
STOP_REPLICAS = """
[ok = ra:stop_server(quorum_queues, amqqueue:get_pid(Q)) || Q <- rabbit_amqqueue:list_local_quorum_queues(),
  element(4, amqqueue:get_name(Q)) =:= <<"orders">>]
"""


def main() -> None:
    wait_for_broker()
    DEFINITIONS.apply(BROKER)
    publish("orders", 3)
    results: dict[str, Any] = {"healthy": MEMBER.status(SECONDS), "restarted_while_healthy": MEMBER.restart_replicas()}
    BROKER.evaluate(STOP_REPLICAS, SECONDS)
    results["without_replica"] = MEMBER.status(SECONDS)
    results["restarted"] = MEMBER.restart_replicas()
    results["messages"] = len(left("orders"))
    BROKER.evaluate("ok = supervisor:terminate_child(ra_systems_sup, quorum_queues)", SECONDS)
    results["without_log"] = MEMBER.status(SECONDS)
    BROKER.evaluate("stopped = mnesia:stop()", SECONDS)
    results["without_both"] = MEMBER.status(SECONDS)
    print(json.dumps(results))


if __name__ == "__main__":
    main()
