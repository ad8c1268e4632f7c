# SPDX-License-Identifier: GPL-3.0-or-later
"""What the page cache stores and for whom, with real HAProxies, Varnishes and relays. See tests/edge for failures."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from email.message import Message
from http.client import HTTPConnection

import pytest

from tests.templates.caches import PUBLIC, caches, kept, purge, tagged, varnish
from tests.templates.conftest import Environment
from tests.templates.edge import CLIENT, DOMAIN, Node, Page, Shop, ask, until
from trivet.node.services.application.instance import Instance
from trivet.node.services.cache.keys import path_key
from trivet.node.specs.application import INSTANCES
from trivet.node.specs.cache import PORT, RELAY_PORT

shop = Shop()
CANDIDATE = """
import http.server, os, socketserver
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(200)
        self.send_header("Cache-Control", "public, s-maxage=600")
        self.send_header("X-Trivet-Instance", "{name}")
        self.end_headers()
        self.wfile.write(b"new " + self.path.encode())
os.umask(0)
os.makedirs("/run/trivet-app", exist_ok=True)
socketserver.UnixStreamServer("/run/trivet-app/{name}.candidate", Handler).serve_forever()
"""
PERSONAL_PATHS = (
    *("/customer/account", "/de/checkout/cart/", "/index.php/customer/account/", "/checkout"),
    *("/index.php/de/customer", "/shop/de/checkout/onepage/", "/Customer/account/", "/fr/checkout"),
)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with caches(tmp_path_factory.mktemp("cache"), shop) as cluster:
        yield cluster


def shows(nodes: list[Node], target: str, text: str) -> None:
    until(lambda: {varnish(node, target).text for node in nodes} == {text})


def test_cached_page_exposes_no_session_or_tags(nodes: list[Node]) -> None:
    shop.pages["/plain"] = lambda _: tagged("plain", ",".join(f"cat_p_{number}" for number in range(5000)))
    until(lambda: nodes[0].get("/plain").found == "HIT")
    answer = nodes[1].get("/plain")
    assert answer.text == "plain" and "no-store" in answer.headers["Cache-Control"]
    assert [name for name in answer.headers if name.startswith(("x-trivet", "xkey", "x-magento-tags", "set-"))] == []
    shop.pages["/plain"] = lambda _: tagged("new", "cat_p_1")
    purge(nodes[2], *(f"cat_p_{number}" for number in range(4999, 5300)))
    shows(nodes, "/plain", "new")


@pytest.mark.parametrize("target", ["/customer-service", "/help/checkout.html", "/search?from=/checkout/"])
def test_a_page_that_only_resembles_a_personal_one_is_cached(nodes: list[Node], target: str) -> None:
    shop.pages[target.partition("?")[0]] = lambda _: tagged("public", "a")
    until(lambda: nodes[0].get(target).found == "HIT")


@pytest.mark.parametrize("prefix", ["/static/", "/media/", "/rest/", "/soap/", "/downloadable/download/"])
def test_every_bypass_path_avoids_varnish(nodes: list[Node], prefix: str) -> None:
    shop.pages[f"{prefix}file"] = lambda headers: Page(str("X-Varnish" in headers), [PUBLIC])
    assert [nodes[0].get(f"{prefix}file").text for _ in range(3)] == ["False"] * 3
    assert shop.made(f"{prefix}file") == 3


def test_a_client_cannot_choose_its_address(nodes: list[Node]) -> None:
    names = ("Fastly-Client-IP", "CF-Connecting-IP", "True-Client-IP", "X-Real-IP", "X-Client-IP", "Client-IP")
    seen = json.loads(nodes[0].get("/echo", {**dict.fromkeys(names, "10.0.0.1"), "Forwarded": "for=10.0.0.1"}).text)
    assert {seen[name.lower()] for name in names} == {CLIENT} and "forwarded" not in seen


def test_application_gets_the_client_address_and_no_forged_headers(nodes: list[Node]) -> None:
    made_up = dict.fromkeys(("X-Trivet-Peer", "X-Trivet-Client", "X-Forwarded-For", "X-Original-URL"), "any")
    cookie = "cart=" + "x" * 30_000
    answer = nodes[0].get("/echo", {**made_up, "Connection": "X-Forwarded-Proto", "Cookie": cookie}, tls=True)
    seen = json.loads(answer.text)
    assert (seen["x-forwarded-for"], seen["x-forwarded-proto"], seen["cookie"]) == (CLIENT, "https", cookie)
    assert answer.found == "UNCACHEABLE" and "any" not in seen.values() and "x-trivet" not in answer.text


@pytest.mark.parametrize(
    ("path", "page", "headers", "rule"),
    [
        ("/silent", Page(), {}, "did not send"),
        ("/browser", Page("", [("Cache-Control", "max-age=60")]), {}, "did not send"),
        ("/private", tagged("", "a", ("Cache-Control", "Private")), {}, "Private"),
        ("/cookie", Page("", [PUBLIC, ("Set-Cookie", "a=b")]), {}, "sets a cookie"),
        ("/moved", Page("", [PUBLIC], 302), {}, "302"),
        ("/broken", Page("", [PUBLIC], 500), {}, "500"),
        *((path, tagged("", "a"), {}, "cache_uncached_paths") for path in PERSONAL_PATHS),
        ("/login", tagged("", "a"), {"Authorization": "Bearer a", "X-Magento-Cache-Id": "1"}, "Authorization"),
        ("/profiled", tagged("", "a"), {"X-Blackfire-Query": "a=1"}, "Blackfire"),
        ("/next", tagged("", "a", ("X-Trivet-Instance", "next")), {}, "another release"),
    ],
)
def test_does_not_cache_private_responses(
    nodes: list[Node], path: str, page: Page, headers: dict[str, str], rule: str
) -> None:
    shop.pages[path] = lambda _: page
    answers = [nodes[0].get(path, headers) for _ in range(3)]
    assert shop.made(path) == 3 and {answer.status for answer in answers} == {page.status}
    assert answers[-1].headers["Set-Cookie"] == dict(page.headers).get("Set-Cookie")
    until(lambda: rule in varnish(nodes[0], path, headers).headers["X-Trivet-Rule"])


def test_customer_groups_have_separate_pages(nodes: list[Node]) -> None:
    def by_session(headers: Message) -> Page:
        if "session=dealer" in headers.get("Cookie", ""):
            return tagged("dealer", "a", ("Set-Cookie", "X-Magento-Vary=d1; path=/"))
        return tagged("guest", "a")

    shop.pages["/prices"] = by_session
    dealer = {"Cookie": "session=dealer; X-Magento-Vary=d1"}
    first_visitors = [
        "session=dealer",
        "session=dealer; X-Magento-Vary=",
        "session=dealer; aX-Magento-Vary=d1",
        "session=dealer; X-Magento-Vary=; X-Magento-Vary=d1",
        "X-Magento-Vary=d1",
    ]
    for number, cookie in enumerate(first_visitors):
        target = f"/prices?{number}"
        assert varnish(nodes[0], target, {"Cookie": cookie}).found == "UNCACHEABLE"
        kept(nodes, target)
        kept(nodes, target, dealer)
        assert {(node.get(target).text, node.get(target, dealer).text) for node in nodes} == {("guest", "dealer")}


def test_graphql_cache_key_includes_store_and_token(nodes: list[Node]) -> None:
    shop.pages["/graphql"] = lambda got: tagged(
        f"{got['Store']} {got['Authorization']}", "a", ("X-Magento-Cache-Id", "7")
    )
    for more in ({}, {"Store": "de"}, {"Authorization": "Bearer a"}, {"Authorization": "Bearer b"}):
        headers = {"X-Magento-Cache-Id": "7", **more}
        kept(nodes, "/graphql?query=q", headers)
        assert nodes[0].get("/graphql?query=q", headers).text == f"{more.get('Store')} {more.get('Authorization')}"
    assert nodes[0].get("/graphql?query=q", {"X-Magento-Cache-Id": "8"}).found == "UNCACHEABLE"


@pytest.mark.parametrize(
    ("path", "said"),
    [
        ("/graphql", [("X-Magento-Tags", "a"), ("X-Magento-Cache-Id", "dealers")]),
        ("/de/graphql", [("X-Magento-Tags", "a")]),
        ("/route", [("X-Cache", "BYPASS")]),
    ],
)
def test_session_response_is_not_served_to_guests(nodes: list[Node], path: str, said: list[tuple[str, str]]) -> None:
    public = ("Cache-Control", "public, max-age=600")
    shop.pages[path] = lambda got: Page(got.get("Cookie", "guest"), [public, *said])
    assert nodes[0].get(f"{path}?query=price", {"Cookie": "session=ann"}).text == "session=ann"
    assert nodes[0].get(f"{path}?query=price").text == "guest"
    if "graphql" in path:
        kept(nodes, f"{path}?query=other", {"Cookie": ""})


def test_campaign_parameters_are_not_in_the_cache_key(nodes: list[Node]) -> None:
    shop.pages["/sale"] = lambda _: tagged("sale", "a")
    kept(nodes, "/sale?utm_source=a&p=2&gclid=1&not_gclid=3")
    shop.pages["/sale"] = lambda _: tagged("another", "a")
    assert "/sale?p=2&not_gclid=3" in shop.asked
    until(lambda: nodes[0].get("/sale?not_gclid=3&p=2&fbclid=").text != "another")
    assert nodes[0].get("/sale?p=2&not_gclid=3", tls=True).text == "another"
    assert nodes[0].get("/sale?p=2&not_gclid=3", {"Host": "other.example"}).text == "another"
    shop.pages["/apex"] = lambda _: Page("", [("Location", "https://www.shop.example/apex")], 301)
    assert nodes[0].get("/apex?gclid=1").headers["Location"] == "https://www.shop.example/apex?gclid=1"


def test_esi_fragment_is_purged_without_its_page_on_all_nodes(nodes: list[Node]) -> None:
    parts = f'<esi:include src="http://{DOMAIN}/menu" /><esi:include src="/failing" />'
    shop.pages["/whole"] = lambda _: tagged(f"[{parts}]", "whole")
    shop.pages["/menu"] = lambda _: tagged("old", "menu")
    shop.pages["/failing"] = lambda _: Page("an error", status=500)
    kept(nodes, "/whole")
    shows(nodes, "/whole", "[old]")
    shop.pages["/whole"] = shop.pages["/menu"] = lambda _: tagged("new", "menu")
    purge(nodes[0], "menu", "who")
    shows(nodes, "/whole", "[new]")


def test_page_purged_while_rendering_is_not_cached(nodes: list[Node]) -> None:
    begun, saved = threading.Event(), threading.Event()

    def slowly(_headers: Message) -> Page:
        begun.set()
        saved.wait(60)
        return tagged("old", "slow")

    shop.pages["/slow"] = slowly
    with ThreadPoolExecutor() as pool:
        first = pool.submit(varnish, nodes[0], "/slow")
        assert begun.wait(60)
        shop.pages["/slow"] = lambda _: tagged("new", "slow")
        purge(nodes[1], "slow")
        saved.set()
    assert first.result().text == "old"
    shows(nodes, "/slow", "new")


def test_serves_a_purged_page_on_backend_error(nodes: list[Node]) -> None:
    shop.pages["/fragile"] = lambda _: tagged("good", "fragile")
    kept(nodes, "/fragile")
    shop.pages["/fragile"] = lambda _: Page("bad", status=500)
    purge(nodes[0], "fragile")
    for _ in range(3):
        until(lambda: (answer := nodes[0].get("/fragile")).found == "STALE" and answer.text == "good")
    shop.pages["/fragile"] = lambda _: Page("closed", [("X-Trivet-Instance", "any")], 503)
    assert nodes[0].get("/fragile").text == "closed"


def test_only_the_relay_can_purge_and_it_rejects_invalid_requests(nodes: list[Node]) -> None:
    shop.pages["/stays"] = lambda _: tagged("old", "stays")
    kept(nodes, "/stays")
    shop.pages["/stays"] = lambda _: tagged("new", "stays")
    order = {"Keys": "stays", "X-Magento-Tags-Pattern": ".*"}
    nodes[0].get("/", order, method="PURGE")
    ask(HTTPConnection(nodes[0].address, PORT.default), "PURGE", "/", order)
    for method, headers in (("PURGE", {}), ("PURGE", {"Keys": "stays,\x01"}), ("PULL", {"Run": "", "Number": "x"})):
        assert ask(HTTPConnection(nodes[0].address, RELAY_PORT.default), method, "/", headers).status == 400
    shows(nodes, "/stays", "old")


def test_agent_inspects_a_page_and_purges_its_path(nodes: list[Node]) -> None:
    shop.pages["/a,b"] = lambda _: tagged("old", "one,two")
    url = f"http://{DOMAIN}/a,b?p=2"
    assert nodes[0].agent("cache", "look", url)["left_seconds"] is None and not shop.made("/a,b")
    kept(nodes, "/a,b?p=2")
    page = nodes[2].agent("cache", "look", url)
    assert page["tags"] == ["one", "two"] and 86000 < page["left_seconds"] <= 86400
    shop.pages["/a,b"] = lambda _: tagged("new", "")
    assert "purged" in nodes[1].agent("cache", "purge", "--", path_key(DOMAIN, "/a,b"))
    shows(nodes, "/a,b?p=2", "new")
    assert nodes[0].agent("cache", "look", url)["left_seconds"] <= 60, "without tags"
    status = nodes[0].agent("cache", "status", "--wait", "60")
    assert status["hits"] > 0 and status["memory_mib"] == 160


def test_web_node_proxy_accepts_purges(nodes: list[Node], scaled_out: Environment) -> None:
    text = scaled_out.written("haproxy", "production-serving", cache_enabled=True)["/etc/haproxy/haproxy.cfg"].content
    nodes[0].write("/web.cfg", text)
    assert nodes[0].run("haproxy", "-c", "-f", "/web.cfg").returncode == 0
    assert "backend purge" in text and "backend cache" not in text


def test_each_release_has_its_own_pages_and_rollback_reuses_them(nodes: list[Node]) -> None:
    def serve(number: int, text: str) -> None:
        name = f"shop-0123456789ab-{number:08}"
        shop.pages["/home"] = lambda _: tagged(text, "home", ("X-Trivet-Instance", name))
        described = Instance(name, name[:-9], "shop", "shop", "", "/", DOMAIN, "")
        for node in nodes:
            node.write(f"/etc/trivet/application/{name}/instance.json", json.dumps(described.to_dict()))
            node.run("ln", "-sfn", name, "/etc/trivet/application/current")
        until(lambda: {varnish(node, "/home").headers["X-Trivet-Instances"] for node in nodes} == {name})

    try:
        for number, text, shown in ((1, "first", "first"), (2, "second", "second"), (1, "again", "first")):
            serve(number, text)
            shows(nodes, "/home", shown)
        shop.pages["/earlier"] = lambda _: tagged("of a release that sends no purges", "a")
        assert nodes[0].get("/earlier").found == "UNCACHEABLE"
        purge(nodes[0], pattern=".*")
        shows(nodes, "/home", "again")
    finally:
        for node in nodes:
            node.run("rm", "/etc/trivet/application/current")


def test_pages_of_a_candidate_are_cached_ahead_and_served_only_after_the_switch(nodes: list[Node]) -> None:
    node, name = nodes[0], "shop-0123456789ab-0123abcd"
    shop.pages["/popular"] = lambda _: tagged("old", "a")
    for _ in range(3):
        kept([node], "/popular")
    instance = Instance(name, name[:-9], "shop", "shop", "", "/", DOMAIN, "")
    node.write(f"{INSTANCES.default}/{name}/instance.json", json.dumps(instance.to_dict()))
    node.write("/candidate.py", CANDIDATE.format(name=name))
    node.start("candidate", "python3 /candidate.py")
    link = node.root / f"{INSTANCES.default}/current".lstrip("/")
    try:
        until(lambda: node.agent("cache", "warm", name)["pages"])
        assert varnish(node, "/popular", {"X-Trivet-Candidate": name}).text == "old"
        node.kill("candidate")
        link.symlink_to(name)
        until(lambda: varnish(node, "/popular").text == "new /popular")
    finally:
        link.unlink(missing_ok=True)
    until(lambda: varnish(node, "/popular").text == "old")
