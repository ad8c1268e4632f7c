# SPDX-License-Identifier: GPL-3.0-or-later
"""The nodes of :mod:`tests.templates.edge` with page caches, and responses with Magento's headers."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from tests.templates.edge import CLIENT, Answer, Node, Page, Shop, ask, edge, network, until
from trivet.node.specs.cache import PORT, PURGE_PORT, RELAY_UNIT, VARNISH_UNIT

PUBLIC = ("Cache-Control", "max-age=86400, public, s-maxage=86400")


def tagged(text: str, tags: str, *more: tuple[str, str]) -> Page:
    return Page(text, [PUBLIC, ("Pragma", "cache"), ("X-Magento-Tags", tags), ("Set-Cookie", "PHPSESSID=s1"), *more])


def varnish(node: Node, target: str, headers: Mapping[str, str] | None = None) -> Answer:
    """Send a request to one node's Varnish, as HAProxy would."""
    request_headers = {"X-Forwarded-Proto": "http", "X-Trivet-Client": CLIENT, **(headers or {})}
    return ask(HTTPConnection(node.address, PORT.default, timeout=60), "GET", target, request_headers)


def purge(node: Node, *tags: str, pattern: str = "") -> list[str]:
    """Send a purge as Magento does on a node. Return the nodes that applied it."""
    headers = {"X-Magento-Tags-Pattern": pattern or "|".join(f"((^|,){tag}(,|$))" for tag in tags)}
    with network(node.process):
        answer = ask(HTTPConnection("127.0.0.1", PURGE_PORT.default, timeout=60), "PURGE", "/", headers)
    return list(json.loads(answer.text)["purged"])


def kept(nodes: Sequence[Node], target: str, headers: Mapping[str, str] | None = None) -> None:
    """Wait until the page is cached on all the nodes."""
    until(lambda: {varnish(node, target, headers).found for node in nodes} == {"HIT"})


def settle(nodes: Sequence[Node], shop: Shop) -> None:
    """Wait until every cache is in use, receives purges, and copies pages from its peers."""
    until(lambda: all(node.uses(name) == len(nodes) for node in nodes for name in ("web", "cache", "purge")))
    shop.pages["/settled"] = lambda _: tagged("", "settled")

    def copies(node: Node, other: Node) -> bool:
        target = f"/settled?{uuid.uuid4().hex}"
        return (varnish(other, target).found, varnish(node, target).found) == ("MISS", "HIT")

    until(lambda: all(copies(node, other) for node in nodes for other in nodes))
    until(lambda: all(len(purge(nodes[0], "nothing")) == len(nodes) for _ in nodes))


@contextmanager
def caches(folder: Path, shop: Shop, count: int = 3, **variables: Any) -> Iterator[list[Node]]:
    with edge(folder, shop, ["agent", "cache"], count, cache_enabled=True, **variables) as nodes:
        for node in nodes:
            node.start(VARNISH_UNIT)
            node.start(RELAY_UNIT)
        settle(nodes[:count], shop)
        yield nodes


EDGES = {f"edge-{number}": {"ansible_host": f"192.0.2.{40 + number}"} for number in (1, 2)}
WITH_EDGES = {
    "edges": EDGES,
    "edge_enabled": True,
    "edge_origin_addresses": ["192.0.2.11", "192.0.2.12", "192.0.2.13"],
}


def follows(edges: Sequence[Node], shop: Shop) -> None:
    """Wait until the edges cache pages and use all nodes."""
    shop.pages["/follows"] = lambda _: tagged("", "follows")
    for one in edges:
        until(lambda one=one: (one.uses("cache"), one.uses("nodes")) == (1, 3))
        until(lambda one=one: one.agent("cache", "status").get("keeps") and one.get("/follows").found == "HIT")
