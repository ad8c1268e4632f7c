# SPDX-License-Identifier: GPL-3.0-or-later
"""How long the unit waits for a real HAProxy during a graceful stop."""

from __future__ import annotations

import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.templates.edge import Page, Shop, edge, network, until

WAIT = "/usr/local/lib/trivet/haproxy-wait-idle"


def test_stop_waits_for_requests_and_idle_clients(tmp_path: Path) -> None:
    shop, answering = Shop(), threading.Event()
    shop.pages["/slow"] = lambda _headers: Page("well" if answering.wait(60) else "")
    with edge(tmp_path, shop, []) as (node, *_), ThreadPoolExecutor(2) as threads:

        def customer() -> str:
            with network(node.process):
                return node.get("/slow", source=node.address).text

        request = threads.submit(customer)
        until(lambda: shop.made("/slow") == 1)
        with socket.create_connection((node.address, 80)) as idle:
            until(lambda: ",FRONTEND,,,2," in node.proxy("show stat public 1 -1"))
            waited = threads.submit(node.run, "sh", "-c", f"kill -USR1 $(pidof haproxy) && {WAIT} 1")
            time.sleep(1)
            assert not waited.done()
            answering.set()
            assert request.result() == "well"
            time.sleep(1)
            assert not waited.done()
            idle.sendall(b"GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n")
            assert idle.recv(15).endswith(b" 200 OK")
        # Process 1 never ends, so it is the lack of clients that ends the wait.
        assert waited.result(timeout=10).returncode == 0
