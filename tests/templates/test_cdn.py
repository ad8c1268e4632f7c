# SPDX-License-Identifier: GPL-3.0-or-later
"""Which sources a real HAProxy trusts for the client's address and protocol."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from tests.templates.conftest import Environment
from tests.templates.edge import CLIENT as CDN
from tests.templates.edge import OTHER_CLIENT as MONITOR
from tests.templates.edge import Node, Shop, edge, network

SECRET = "a, 'rude' \"$secret\" #1"
SETTINGS = {
    "haproxy_cdn_networks": [CDN, "2001:db8::/32"],
    "haproxy_cdn_client_header": "CF-Connecting-IP",
    "haproxy_cdn_protocol_header": "X-Forwarded-Proto",
    "haproxy_cdn_secrets": ["the-former-one-0123", SECRET],
    "haproxy_cdn_only": True,
    "haproxy_cdn_direct_networks": [MONITOR],
    "haproxy_redirect_to_https": True,
    "haproxy_hsts_seconds": 300,
    "acme_enabled": True,
}
SENT = {"X-Origin-Secret": SECRET, "CF-Connecting-IP": "198.51.100.7", "X-Forwarded-Proto": "https"}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with edge(tmp_path_factory.mktemp("cdn"), Shop(), [], count=1, **SETTINGS) as nodes:
        yield nodes[0]


@pytest.mark.parametrize(
    ("source", "said", "client"),
    [
        (CDN, "198.51.100.7", "198.51.100.7"),
        (CDN, "10.0.0.1, 2001:db8::7", "2001:db8::7"),
        (CDN, "<script>", CDN),
        (MONITOR, "198.51.100.7", MONITOR),
    ],
)
def test_trusts_the_client_address_only_from_the_cdn(node: Node, source: str, said: str, client: str) -> None:
    headers = {**SENT, "CF-Connecting-IP": said, "X-Forwarded-For": "10.0.0.2"}
    seen = json.loads(node.get("/", headers, source=source, tls=True).text)
    assert seen["x-forwarded-for"] == seen["cf-connecting-ip"] == client and "x-origin-secret" not in seen


def test_forwards_the_client_protocol(node: Node) -> None:
    answer = node.get("/", SENT)
    seen = json.loads(answer.text)
    assert (seen["x-forwarded-proto"], seen["x-forwarded-port"]) == ("https", "443")
    assert "Strict-Transport-Security" in answer.headers
    assert node.get("/", {**SENT, "X-Forwarded-Proto": "http"}, tls=True).status == 301
    assert node.get("/", SENT, source=MONITOR).status == 301


def test_rejects_cdn_requests_without_the_secret(node: Node) -> None:
    assert node.get("/").status == node.get("/", {**SENT, "X-Origin-Secret": SECRET[:-1]}).status == 403
    assert node.get("/.well-known/acme-challenge/token").status == 200
    with network(node.process):
        assert node.get("/", source=node.address, tls=True).status == 200


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("haproxy_cdn_networks", []),
        ("haproxy_cdn_networks", ["cdn.example"]),
        ("haproxy_cdn_networks", "192.0.2.0/24"),
        ("haproxy_cdn_direct_networks", ["fe80::1%\n  bind :81"]),
        ("haproxy_cdn_client_header", "A\n"),
        ("haproxy_cdn_protocol_header", "A) if"),
        ("haproxy_cdn_secrets", ["short"]),
        ("haproxy_cdn_secrets", SECRET),
        ("haproxy_cache_bypass_paths", ["/a b"]),
    ],
)
def test_invalid_variable_is_named_in_the_error(production: Environment, name: str, value: object) -> None:
    (complaint,) = production.value("haproxy", production.nodes[0], "__haproxy_complaints", **{**SETTINGS, name: value})
    assert name in complaint
