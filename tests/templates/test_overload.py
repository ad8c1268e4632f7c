# SPDX-License-Identifier: GPL-3.0-or-later
"""What a real HAProxy and the agent do when no web server passes its check."""

from __future__ import annotations

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.templates.edge import Page, Shop, edge, network, until


def test_requests_wait_for_busy_servers_and_not_for_dead_ones(tmp_path: Path) -> None:
    shop, calm = Shop(), threading.Event()
    calm.set()
    shop.pages["/health_check.php"] = shop.pages["/slow"] = lambda _headers: Page("well" if calm.wait(60) else "")
    with edge(tmp_path, shop, ["agent"], count=1, haproxy_health_check_timeout_seconds=1) as (node,):
        node.start("trivet-agent")
        until(lambda: node.run("bash", "-c", ": </dev/tcp/127.0.0.1/9702").returncode == 0)

        def status(target: str) -> int:
            with network(node.process):
                return node.get(target, source=node.address).status

        with ThreadPoolExecutor(12) as customers:
            # A request that was held, and has reached its server when the health checks fail.
            node.proxy("set server handover/web state maint")
            calm.clear()
            requests = [customers.submit(status, "/slow")]
            until(lambda: ",hold,0,0,1," in node.proxy("show stat web 4 -1"))
            node.proxy("set server handover/web state ready")
            until(lambda: ",DOWN," in node.proxy("show stat web 4 -1"))
            requests += [customers.submit(status, "/") for _ in range(11)]
            time.sleep(1.5)
            assert not any(request.done() for request in requests)
            calm.set()
            assert [request.result() for request in requests] == [200] * 12

        shop.pages["/health_check.php"] = lambda _headers: Page(status=500)
        until(lambda: ",DOWN," in node.proxy("show stat web 4 -1"))
        began = time.monotonic()
        assert node.get("/").status == 503 and time.monotonic() - began < 10
