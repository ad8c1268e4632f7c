# SPDX-License-Identifier: GPL-3.0-or-later
"""Page cache failures and timing: `bin/test edge`. Needs idle cores, but no lab."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from email.message import Message
from pathlib import Path

import pytest

from tests.templates.caches import caches, kept, purge, settle, tagged, varnish
from tests.templates.edge import DOMAIN, Answer, Node, Page, Shop, ip, load, network, until
from trivet.node.services.cache.relay import PERMIT_SECONDS
from trivet.node.specs.cache import RELAY_UNIT, VARNISH_UNIT

shop = Shop()


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with caches(tmp_path_factory.mktemp("cache"), shop) as cluster:
        yield cluster


@pytest.fixture
def nodes(started: list[Node]) -> list[Node]:
    settle(started, shop)
    return started


def save(name: str, text: str) -> None:
    shop.pages[f"/{name}"] = lambda _: tagged(text, name)


def catalogue(node: Node, name: str) -> list[str]:
    """Cache pages across all nodes, and return their paths."""
    paths = [f"/{name}/{number}" for number in range(60)]
    for path in paths:
        shop.pages[path] = lambda _: tagged("x" * 20_000, name)
        assert node.get(path).found == "MISS"
    return paths


@contextmanager
def cut(node: Node, *others: Node) -> Iterator[None]:
    with network(node.process):
        ip(*(f"route add blackhole {other.address}" for other in others))
    try:
        yield
    finally:
        with network(node.process):
            ip(*(f"route del blackhole {other.address}" for other in others))


def test_saved_change_is_visible_on_every_node(nodes: list[Node]) -> None:
    seconds = []
    for number in range(200):
        save(f"saved{number}", "old")
        kept(nodes, f"/saved{number}")
        save(f"saved{number}", "new")
        began = time.monotonic()
        assert len(purge(nodes[number % 3], f"saved{number}")) == 3
        seconds.append(time.monotonic() - began)
        assert {varnish(node, f"/saved{number}").text for node in nodes} == {"new"}
    seconds.sort()
    print(f"purge on all nodes: p50 {seconds[100] * 1000:.1f} ms, p99 {seconds[197] * 1000:.1f} ms")


def test_page_slower_than_the_purge_repeats_is_cached_for_a_minute(nodes: list[Node]) -> None:
    shop.pages["/slow"] = lambda _: time.sleep(26) or tagged("slow", "slow")
    assert varnish(nodes[0], "/slow").text == "slow"
    assert 0 < nodes[0].agent("cache", "look", f"http://{DOMAIN}/slow")["left_seconds"] <= 60


def test_draining_a_node_causes_no_cache_misses(nodes: list[Node]) -> None:
    paths = catalogue(nodes[0], "drained")
    with load(lambda number: nodes[number % 3].get(paths[number % 60])):
        for weight in ("0%", "100%"):
            for node in nodes:
                node.proxy(f"set server cache/{nodes[1].name} weight {weight}")
            assert {nodes[0].get(path).found for path in paths} == {"HIT"}
            if weight == "0%":
                nodes[1].kill(VARNISH_UNIT)
                nodes[1].start(VARNISH_UNIT)
                nodes[1].agent("cache", "status", "--wait", "60")
                settle(nodes, shop)
    assert shop.made("/drained/") == len(paths)


@pytest.mark.parametrize("unit", [VARNISH_UNIT, RELAY_UNIT, "haproxy"])
def test_killed_process_loses_no_request_or_purge(nodes: list[Node], unit: str) -> None:
    paths = catalogue(nodes[0], unit)
    save(unit, "old")
    kept(nodes, f"/{unit}")
    with load(lambda number: nodes[number % 2].get(f"{paths[number % 60]}?{number // 90}")):
        nodes[2].kill(unit)
        save(unit, "new")
        purge(nodes[0], unit)
        time.sleep(PERMIT_SECONDS)
        if unit == RELAY_UNIT:
            assert varnish(nodes[2], f"/{unit}").text == "new"
        nodes[2].start_proxy() if unit == "haproxy" else nodes[2].start(unit)
        settle(nodes, shop)
    assert {varnish(node, f"/{unit}").text for node in nodes} == {"new"}


@pytest.mark.parametrize("flood", [0, 150], ids=["catches up", "has missed too much"])
def test_isolated_node_serves_no_stale_page(nodes: list[Node], flood: int) -> None:
    changed, untouched = f"changed{flood}", f"untouched{flood}"
    for name in (changed, untouched):
        save(name, "old")
        kept(nodes, f"/{name}")
        save(name, "new")
    with cut(nodes[2], *nodes[:2]):
        began = time.monotonic()
        assert nodes[2].name not in purge(nodes[0], changed)
        time.sleep(max(0, began + PERMIT_SECONDS - time.monotonic()))
        assert varnish(nodes[2], f"/{changed}").text == "new"
        until(lambda: nodes[0].uses("purge") == 2)
        for _ in range(flood):
            purge(nodes[0], *["x" * 4000] * 4)
    until(lambda: (answer := varnish(nodes[2], f"/{changed}")).found == "HIT" or answer.text == "old")
    assert varnish(nodes[2], f"/{changed}").text == "new"
    assert varnish(nodes[2], f"/{untouched}").text == ("new" if flood else "old")


def test_a_purge_goes_around_a_broken_link(nodes: list[Node]) -> None:
    with cut(nodes[2], nodes[0]):
        until(lambda: nodes[0].uses("purge") == 2)
        for name in ("around1", "around2"):
            save(name, "old")
            kept(nodes, f"/{name}")
            save(name, "new")
            purge(nodes[0], name)
            time.sleep(2)
            assert (answer := varnish(nodes[2], f"/{name}")).text == "new" and answer.found == "MISS"


def test_frozen_varnish_serves_no_stale_page(nodes: list[Node]) -> None:
    save("frozen", "old")
    kept(nodes, "/frozen")
    paths = catalogue(nodes[0], "frozen")
    with load(lambda number: nodes[number % 3].get(paths[number % 60])):
        nodes[1].send(VARNISH_UNIT, signal.SIGSTOP)
        until(lambda: nodes[0].uses("cache") == 2)
        save("frozen", "new")
        assert len(purge(nodes[1], "frozen")) == 2
        nodes[1].send(VARNISH_UNIT, signal.SIGCONT)
        assert varnish(nodes[1], "/frozen").text == "new"


def test_concurrent_requests_do_not_queue_for_a_failing_page(nodes: list[Node]) -> None:
    def failing(_headers: Message) -> Page:
        time.sleep(0.5)
        return Page(status=500)

    def visit(_number: int) -> Answer:
        return varnish(nodes[0], "/crowd")

    save("crowd", "good")
    kept(nodes, "/crowd")
    shop.pages["/crowd"] = failing
    purge(nodes[0], "crowd")
    with ThreadPoolExecutor(40) as pool:
        assert {answer.text for answer in pool.map(visit, range(40))} == {"good"}
    assert shop.made("/crowd") < 10


def test_serves_cached_pages_without_web_servers(nodes: list[Node]) -> None:
    paths = catalogue(nodes[0], "outage")
    purge(nodes[0], "outage")
    shop.is_up = False
    try:
        with load(lambda number: nodes[number % 3].get(paths[number % 60])):
            until(lambda: not any(node.uses("web") for node in nodes))
            time.sleep(4)
        assert {varnish(node, path).found for node in nodes for path in paths} == {"STALE"}
        assert nodes[0].get("/checkout/cart/").status == nodes[0].get("/never-seen").status == 503
    finally:
        shop.is_up = True


def test_reloading_rules_keeps_cached_pages(nodes: list[Node]) -> None:
    for name in ("blog", "news"):
        save(name, "page")
        kept(nodes[:1], f"/{name}")
    nodes[0].configure("cache", cache_uncached_paths=["/blog"])
    nodes[0].run("/usr/local/lib/trivet/cache-load-rules").check_returncode()
    assert [varnish(nodes[0], path).found for path in ("/blog", "/news")] == ["UNCACHEABLE", "HIT"]


def test_single_node_has_a_cache_and_survives_its_failure(tmp_path: Path) -> None:
    with caches(tmp_path, shop, count=1) as (node,):
        save("alone", "page")
        kept([node], "/alone")
        node.kill(VARNISH_UNIT)
        until(lambda: node.get("/alone").status == 200)
        headers = node.get("/alone").headers
        assert "no-store" in headers["Cache-Control"] and "X-Magento-Tags" not in headers
