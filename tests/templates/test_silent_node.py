# SPDX-License-Identifier: GPL-3.0-or-later
"""How a real HAProxy handles requests in flight on a node that loses power and so closes no connections."""

from __future__ import annotations

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.templates.edge import Page, Shop, edge, ip, network, until

SILENT_SECONDS = 3


def test_waits_for_a_slow_node_but_not_for_an_unreachable_one(tmp_path: Path) -> None:
    shop, answering = Shop(), threading.Event()
    shop.pages["/slow"] = lambda _headers: Page("well" if answering.wait(60) else "")
    with edge(tmp_path, shop, []) as (first, dying, third), ThreadPoolExecutor(3) as customers:

        def status(method: str, headers: dict[str, str]) -> int:
            with network(first.process):
                return first.get("/slow", headers, method=method, source=first.address).status

        for other in (first, third):
            first.proxy(f"set weight web/{other.name} 0")
        kinds = [("GET", {}), ("POST", {"Idempotency-Key": "1"}), ("POST", {})]
        requests = [customers.submit(status, *kind) for kind in kinds]
        until(lambda: shop.made("/slow") == 3)
        first.proxy(f"set weight web/{third.name} 1")
        time.sleep(SILENT_SECONDS + 2)
        assert shop.made("/slow") == 3 and not any(request.done() for request in requests)

        ip(f"link set {dying.name} nomaster")
        died = time.monotonic()
        answering.set()
        assert [request.result() for request in requests] == [200, 200, 502]
        assert time.monotonic() - died < SILENT_SECONDS + 2
        # The order without a key was not sent twice.
        assert shop.made("/slow") == 5
