# SPDX-License-Identifier: GPL-3.0-or-later
"""Warm-up requests follow redirects to the page that a customer would get."""

from __future__ import annotations

import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

from tests.unit.application.test_instance import GIVEN
from trivet.node.services.application import web


class BrokenShop(BaseHTTPRequestHandler):
    def do_GET(self):
        target = {"/": "/en/?a=b", "/loop": "/loop", "/away": "https://other.example/"}.get(self.path)
        if self.headers["X-Forwarded-Proto"] != "https":
            target = f"https://{self.headers['Host']}{self.path}"
        self.send_response(302 if target else 500 if self.path == "/en/?a=b" else 200)
        self.send_header("Location", target or "")
        self.end_headers()


def test_redirects_are_followed_within_the_host():
    with TCPServer(("127.0.0.1", 0), BrokenShop) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        pages = web._request_pages(
            replace(GIVEN, warm_up=("/", "/loop", "/away"), health_page="/up"), server.server_address
        )
        server.shutdown()
    assert {page.path: page.status for page in pages} == {"/": 500, "/loop": 302, "/away": 302, "/up": 302}
