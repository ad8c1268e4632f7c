# SPDX-License-Identifier: GPL-3.0-or-later
"""Failures of edges and their nodes, and timing: `bin/test edge`. Needs idle cores, but no lab."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.edge.test_cache_failures import cut
from tests.templates import names
from tests.templates.caches import EDGES, WITH_EDGES, caches, follows, purge, settle, tagged
from tests.templates.edge import Node, Page, Shop, load, until
from trivet.node.services.cache import edges as of_edges
from trivet.node.specs.cache import RELAY_UNIT, VARNISH_UNIT
from trivet.node.specs.dns import WATCHER_UNIT

shop = Shop()
FAR = f"far.{names.ZONE}"
NAMED = {name: {**variables, "edge_names": [FAR]} for name, variables in EDGES.items()}


@pytest.fixture(scope="module")
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with caches(tmp_path_factory.mktemp("edges"), shop, **{**WITH_EDGES, "edges": NAMED}) as cluster:
        yield cluster


@pytest.fixture
def nodes(machines: list[Node]) -> list[Node]:
    settle(machines[:3], shop)
    return machines[:3]


@pytest.fixture
def edges(machines: list[Node]) -> list[Node]:
    follows(machines[3:], shop)
    return machines[3:]


def save(name: str, text: str) -> None:
    shop.pages[f"/{name}"] = lambda _: tagged(text, name)


def keep(edges: list[Node], name: str) -> None:
    save(name, "old")
    until(lambda: {one.get(f"/{name}").found for one in edges} == {"HIT"})


def test_purge_reaches_all_edges_within_a_second(nodes: list[Node], edges: list[Node]) -> None:
    seconds = []
    for number in range(200):
        keep(edges, name := f"saved{number}")
        save(name, "new")
        began = time.monotonic()
        purge(nodes[number % 3], name)
        while {one.get(f"/{name}").text for one in edges} != {"new"}:
            assert time.monotonic() < began + 1
        seconds.append(time.monotonic() - began)
    seconds.sort()
    print(f"purged and read on two edges: p50 {seconds[100] * 1000:.1f} ms, p99 {seconds[197] * 1000:.1f} ms")


def test_an_edge_without_its_varnish_or_relay_fails_no_request(nodes: list[Node], edges: list[Node]) -> None:
    edge = edges[0]
    shop.pages["/parts"] = lambda _: tagged('[<esi:include src="/killed" />]', "parts")
    keep([edge], "killed")
    with load(lambda _number: edge.get("/parts")):
        edge.kill(VARNISH_UNIT)
        assert edge.get("/parts").text == "[old]"
        edge.start(VARNISH_UNIT)
        keep([edge], "killed")
        edge.kill(RELAY_UNIT)
        save("killed", "new")
        purge(nodes[0], "killed")
        until(lambda: edge.get("/parts").text == "[new]", of_edges.PERMIT_SECONDS + 1)
        edge.start(RELAY_UNIT)
        until(lambda: edge.get("/killed").found == "HIT")
        assert edge.get("/killed").text == "new"


def test_purges_arrive_while_a_node_is_down(nodes: list[Node], edges: list[Node]) -> None:
    keep(edges, "gone")
    with load(lambda number: edges[number % 2].get(f"/echo?{number}")):
        for unit in ("haproxy", RELAY_UNIT):
            nodes[2].kill(unit)
        time.sleep(of_edges.PERMIT_SECONDS + 1)
        assert {one.get("/gone").found for one in edges} == {"HIT"}
        save("gone", "new")
        purge(nodes[0], "gone")
        until(lambda: {one.get("/gone").text for one in edges} == {"new"}, 5)
        nodes[2].start_proxy()
        nodes[2].start(RELAY_UNIT)


def test_request_to_an_unreachable_node_is_retried_on_another(nodes: list[Node], edges: list[Node]) -> None:
    edge, begun, silent = edges[0], threading.Event(), threading.Event()

    def slowly(_headers: object) -> Page:
        begun.set()
        silent.wait(60)
        return tagged("made", "silent")

    def weigh(weight: int) -> None:
        for number in (2, 3):
            edge.proxy(f"set server nodes/origin.{number} weight {weight}")

    shop.pages["/silent"] = slowly
    weigh(0)
    with ThreadPoolExecutor() as pool:
        request = pool.submit(edge.get, "/silent")
        assert begun.wait(30)
        time.sleep(0.5)
        with cut(nodes[0], edge):
            weigh(1)
            silent.set()
            assert request.result(20).text == "made"


def test_isolated_edge_serves_its_cache_and_catches_up(nodes: list[Node], edges: list[Node]) -> None:
    edge = edges[0]
    keep([edge], "cut")
    with load(lambda _number: edge.get("/cut")):
        with cut(edge, *nodes):
            save("cut", "new")
            purge(nodes[0], "cut")
            time.sleep(of_edges.PERMIT_SECONDS + 3)
            assert (edge.get("/cut").text, edge.get("/trivet-cache").status) == ("old", 503)
            assert edge.get("/checkout/cart").status == 503
        until(lambda: edge.get("/trivet-cache").status == 200)
        until(lambda: edge.get("/cut").text == "new", 3)


def test_name_resolves_to_healthy_edges_or_else_to_the_nodes(nodes: list[Node], edges: list[Node]) -> None:
    for node, gateway in zip(nodes, names.GATEWAYS, strict=True):
        node.configure("dns", dns_enabled=True, dns_zone=names.ZONE)
        names.address(node, "add", gateway)
        names.start_server(node)
        node.start(WATCHER_UNIT)

    def far() -> list[set[str] | None]:
        return [names.addresses(node.address, FAR) for node in nodes]

    names.seconds_until(far, {one.address for one in edges})
    assert names.addresses(nodes[0].address, names.ZONE) == set(names.GATEWAYS)
    edges[0].kill("haproxy")
    assert names.seconds_until(far, {edges[1].address}, "a dead edge out of every gdnsd") < 5
    with cut(edges[1], *nodes):
        assert names.seconds_until(far, set(names.GATEWAYS), "the nodes replace the last edge") < 10
    edges[0].start_proxy()
    names.seconds_until(far, {one.address for one in edges})
    names.start_provider(nodes[2])
    names.rewatch(nodes, **{**names.BY_UPDATE, "dns_further_addresses": []})
    names.seconds_until(names.at_provider, set(names.GATEWAYS))
    assert names.addresses(names.PROVIDER, FAR, names.PROVIDER_PORT) == {one.address for one in edges}
