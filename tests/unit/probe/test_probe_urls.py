# SPDX-License-Identifier: GPL-3.0-or-later
"""Detection of the URL scheme that the shop's clients use."""

from __future__ import annotations

import asyncio
import http.server
import socket
import threading
from collections.abc import Iterator

import pytest

from trivet.probe import base_urls

HOST = "shop.example"


class RedirectHandler(http.server.BaseHTTPRequestHandler):
    """Redirects requests for the domain to a configured location."""

    location = ""

    def do_GET(self) -> None:
        found = self.headers["Host"] == HOST and self.location
        self.send_response(301 if found else 200)
        if found:
            self.send_header("Location", self.location)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_arguments: object) -> None:
        return None


@pytest.fixture
def door() -> Iterator[str]:
    with http.server.HTTPServer(("127.0.0.1", 0), RedirectHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def closed() -> str:
    with socket.socket() as place:
        place.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{place.getsockname()[1]}"


@pytest.mark.parametrize(
    ("location", "scheme"), [("", "http"), (f"https://{HOST}/", "https"), (f"http://{HOST}/en/", "http")]
)
def test_uses_https_if_http_redirects_to_it(
    location: str, scheme: str, door: str, closed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(RedirectHandler, "location", location)
    # An unreachable gateway address does not affect the result.
    assert base_urls((closed, door), HOST) == (f"{scheme}://{closed}", f"{scheme}://{door}")


def test_falls_back_to_http_if_no_address_responds(closed: str) -> None:
    assert base_urls((closed,), HOST) == (f"http://{closed}",)


def test_caller_may_run_an_event_loop(closed: str) -> None:
    async def caller() -> tuple[str, ...]:
        return base_urls((closed,), HOST)

    assert asyncio.run(caller()) == (f"http://{closed}",)
