# SPDX-License-Identifier: GPL-3.0-or-later
"""What edges and a CDN cache and for whom, and cache warming. See tests/edge for failures."""

from __future__ import annotations

import csv
import json
import operator
import socket
import ssl
import threading
from collections.abc import Iterator
from email.message import Message
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from socketserver import TCPServer

import pytest

from tests.templates.caches import EDGES, PUBLIC, WITH_EDGES, caches, follows, kept, purge, tagged, varnish
from tests.templates.conftest import Environment
from tests.templates.edge import CLIENT, DOMAIN, OTHER_CLIENT, UNVERIFIED, Node, Page, Shop, ask, until
from trivet.node.services.cache.keys import ALL, path_key
from trivet.node.services.metrics.readings import REQUEST_COUNTERS
from trivet.node.specs.cache import RELAY_PORT, RELAY_UNIT
from trivet.node.specs.edge import LINK_NAME

shop = Shop()
TOKEN, API_PORT = "token-0123456789", 8099
CDN = {
    "haproxy_cdn_networks": [OTHER_CLIENT],
    "cache_cdn": "fastly",
    "cache_cdn_id": "Shop1",
    "cache_cdn_token": TOKEN,
    "cache_cdn_api": f"http://{CLIENT}:{API_PORT}",
}


class Api(HTTPServer):
    """A fake purge API that follows the documentation of both CDNs."""

    server_bind = TCPServer.server_bind

    def __init__(self) -> None:
        api, self.status = self, 200
        self.calls: list[tuple[str, str, dict[str, list[str]]]] = []
        self.refused: set[str] = set()

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body, status = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), api.status
                if status == 200:
                    api.calls.append((self.path, self.headers["Fastly-Key"] or self.headers["Authorization"], body))
                else:
                    api.refused.update(*body.values())
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(f"you sent {TOKEN}".encode())

        super().__init__((CLIENT, API_PORT), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def keys(self) -> list[str]:
        return [key for _, _, body in self.calls for keys in body.values() for key in keys]


@pytest.fixture(scope="module")
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    one = {**WITH_EDGES, "edges": {"edge-1": EDGES["edge-1"]}}
    with caches(tmp_path_factory.mktemp("edges"), shop, **one, **CDN) as cluster:
        follows(cluster[3:], shop)
        yield cluster


@pytest.fixture(scope="module")
def api(machines: list[Node]) -> Iterator[Api]:
    with Api() as server:
        until(lambda: server.keys.count(ALL) >= 3 and not any(map(failure, machines[:3])))
        yield server
        server.shutdown()


@pytest.fixture
def nodes(machines: list[Node]) -> list[Node]:
    return machines[:3]


@pytest.fixture
def edge(machines: list[Node]) -> Node:
    return machines[3]


def failure(node: Node) -> str:
    return str(json.loads(ask(HTTPConnection(node.address, RELAY_PORT.default), "GET", "/", {}).text)["cdn_failure"])


def at_edge(edge: Node, target: str, headers: dict[str, str] | None = None) -> None:
    until(lambda: edge.get(target, headers).found == "HIT")


def test_edge_caches_like_the_nodes_and_purges_a_single_fragment(nodes: list[Node], edge: Node) -> None:
    many = ",".join(f"cat_p_{number}" for number in range(5000))
    shop.pages["/whole"] = lambda _: tagged(f'[<esi:include src="http://{DOMAIN}/menu" />]', many)
    shop.pages["/menu"] = lambda _: tagged("old", "menu")
    assert nodes[0].get("/whole").text == "[old]"
    at_edge(edge, "/whole")
    answer = edge.get("/whole")
    assert (answer.text, shop.made("/whole")) == ("[old]", 1) and "no-store" in answer.headers["Cache-Control"]
    assert [name for name in answer.headers if name.startswith(("x-trivet", "xkey", "x-magento-tags", "set-"))] == []
    shop.pages["/whole"] = shop.pages["/menu"] = lambda _: tagged("new", "menu")
    purge(nodes[1], "menu")
    until(lambda: edge.get("/whole").text == "[new]")
    purge(nodes[2], "cat_p_4999")
    until(lambda: edge.get("/whole").text == "new")


@pytest.mark.parametrize("method", ["GET", "POST"])
@pytest.mark.parametrize("tls", [False, True])
def test_application_gets_the_client_address_through_an_edge(edge: Node, method: str, tls: bool) -> None:
    names = ("X-Trivet-For", "X-Trivet-Relay", "X-Trivet-Client", "X-Forwarded-For", "X-Forwarded-Proto")
    made_up = {**dict.fromkeys(names, "own"), "Connection": "X-Forwarded-Proto, X-Forwarded-For"}
    seen = json.loads(edge.get("/echo", made_up, method=method, tls=tls).text)
    assert (seen["x-forwarded-for"], seen["x-forwarded-proto"]) == (CLIENT, "https" if tls else "http")
    assert "own" not in seen.values()


def test_edge_separates_customer_groups(edge: Node) -> None:
    def by_session(headers: Message) -> Page:
        if "session=dealer" in headers.get("Cookie", ""):
            return tagged("dealer", "a", ("Set-Cookie", "X-Magento-Vary=d1; path=/"))
        return tagged("guest", "a")

    shop.pages["/prices"] = by_session
    dealer = {"Cookie": "session=dealer; X-Magento-Vary=d1"}
    for number, cookie in enumerate(["session=dealer", "session=dealer; X-Magento-Vary=", "X-Magento-Vary=d1"]):
        target = f"/prices?{number}"
        assert edge.get(target, {"Cookie": cookie}).found == "UNCACHEABLE"
        at_edge(edge, target)
        at_edge(edge, target, dealer)
        assert (edge.get(target).text, edge.get(target, dealer).text) == ("guest", "dealer")
    for path in ("/customer/account", "/rest/V1/me", "/silent"):
        shop.pages[path] = lambda _, path=path: Page("", [] if path == "/silent" else [PUBLIC])
        assert {edge.get(path).status for _ in range(3)} == {200} and shop.made(path) == 3


def test_edge_caches_public_files(nodes: list[Node], edge: Node) -> None:
    year = ("Cache-Control", "max-age=31536000")
    shop.pages["/static/a.css"] = lambda _: Page("old", [year])
    at_edge(edge, "/static/a.css")
    assert edge.get("/static/a.css").headers["Cache-Control"] == year[1]
    assert edge.agent("cache", "look", f"http://{DOMAIN}/static/a.css")["left_seconds"] <= 3600
    shop.pages["/static/a.css"] = lambda _: Page("new", [year])
    nodes[0].agent("cache", "purge", path_key(DOMAIN, "/static/a.css"))
    until(lambda: edge.get("/static/a.css").text == "new")
    refused = ([], [year, ("Set-Cookie", "a=b")], [("Cache-Control", "private, max-age=9")], [year, ("Vary", "Cookie")])
    for number, headers in enumerate(refused):
        shop.pages[f"/static/{number}"] = lambda _, headers=headers: Page("", headers)
        assert {edge.get(f"/static/{number}").found for _ in range(2)} == {"UNCACHEABLE"}


def test_only_an_edge_gets_the_certificate_and_tags(nodes: list[Node], edge: Node) -> None:
    assert edge.agent("edge", "certificate") == {"changed": True}
    assert ssl.get_server_certificate((edge.address, 443)) in {
        ssl.get_server_certificate((node.address, 443)) for node in nodes
    }
    relay = HTTPConnection(nodes[0].address, RELAY_PORT.default)
    assert ask(relay, "CERTIFICATE", "/", {"Proof": "é"}).status == 400
    shop.pages["/tags"] = lambda _: tagged("page", "tag")
    for machine in (nodes[0], edge):
        answer = machine.get("/tags", {"X-Trivet-For": "edge", "X-Trivet-Relay": nodes[0].name}, tls=True)
        assert answer.text == "page" and "xkey" not in answer.headers
    plain = socket.create_connection((nodes[0].address, 443), timeout=30)
    with pytest.raises(OSError), UNVERIFIED.wrap_socket(plain, server_hostname=LINK_NAME.default) as without_key:
        without_key.sendall(b"GET /tags HTTP/1.0\r\n\r\n")
        without_key.recv(1)


def test_edge_internal_requests_are_counted_separately(nodes: list[Node]) -> None:
    def answered() -> list[int]:
        rows = list(csv.DictReader(nodes[0].proxy("show stat -1 3 -1").removeprefix("# ").splitlines()))
        return [int(row["hrsp_2xx"]) for row in rows if (row["pxname"], row["svname"]) in REQUEST_COUNTERS]

    public, own = answered()
    until(lambda: answered()[1] >= own + 3)
    assert operator.sub(*answered()) == public - own


def test_cdn_may_cache_only_guest_pages(nodes: list[Node]) -> None:
    def offered(target: str, headers: dict[str, str] | None = None, source: str = OTHER_CLIENT) -> Message:
        kept(nodes, target, headers)
        return nodes[0].get(target, headers, source=source).headers

    shop.pages["/offer"] = lambda _: tagged("", "one,two")
    response_headers = offered("/offer")
    assert (
        response_headers["Surrogate-Key"] == f"{ALL} {path_key(DOMAIN, '/offer')} one two"
        and "Age" not in response_headers
    )
    assert (response_headers["Surrogate-Control"], response_headers["Cache-Control"]) == (
        "max-age=300",
        "max-age=0, must-revalidate",
    )
    shop.pages["/many"] = lambda _: tagged("", ",".join(map(str, range(999))))
    shop.pages["/untagged"] = lambda _: tagged("", "")
    shop.pages["/dealer"] = lambda _: tagged("", "a", ("Set-Cookie", "X-Magento-Vary=d1"))
    for response_headers in (
        offered("/offer", source=CLIENT),
        offered("/offer", {"Store": "de"}),
        offered("/dealer", {"Cookie": "X-Magento-Vary=d1"}),
        offered("/many"),
        offered("/untagged"),
    ):
        assert "Surrogate-Control" not in response_headers and "no-store" in response_headers["Cache-Control"]


def test_cdn_cached_page_has_no_session_fragments(nodes: list[Node]) -> None:
    shop.pages["/frame"] = lambda _: tagged('<esi:include src="/greeting" />', "a")
    shop.pages["/greeting"] = lambda headers: Page(headers.get("Cookie", "guest"))
    kept(nodes, "/frame")
    offered, own = (nodes[0].get("/frame", {"Cookie": "session=ann"}, source=one) for one in (OTHER_CLIENT, CLIENT))
    assert (offered.text, own.text) == ("guest", "session=ann") and offered.headers["Surrogate-Key"]


def test_cdn_purge_is_repeated_and_retried(nodes: list[Node], api: Api) -> None:
    """HAProxy sends a purge to any relay. A relay queues each key once, so repeats during a refusal are merged."""
    tags = {f"t{number}" for number in range(300)}
    api.status = 429
    purge(nodes[0], *tags)
    until(lambda: tags & api.refused and "429" in "".join(map(failure, nodes)))
    assert TOKEN not in "".join(map(failure, nodes))
    api.status = 200
    until(lambda: tags <= set(api.keys) and not any(map(failure, nodes)))
    purge(nodes[0], "repeated")
    until(lambda: api.keys.count("repeated") > 1)
    assert {(path, token) for path, token, _ in api.calls} == {("/service/Shop1/purge", TOKEN)}
    assert max(len(body["surrogate_keys"]) for _, _, body in api.calls) == 256


def test_cloudflare_uses_its_own_api_and_headers(nodes: list[Node], api: Api) -> None:
    node = nodes[1]
    node.configure("cache", **{**CDN, "cache_cdn": "cloudflare"})
    node.run("/usr/local/lib/trivet/cache-load-rules").check_returncode()
    node.kill(RELAY_UNIT)
    node.start(RELAY_UNIT)
    until(lambda: ("/zones/Shop1/purge_cache", f"Bearer {TOKEN}", {"tags": [ALL]}) in api.calls)
    shop.pages["/offer"] = lambda _: tagged("", "one,two")
    kept([node], "/offer")
    response_headers = varnish(node, "/offer", {"X-Trivet-For": "cdn"}).headers
    assert response_headers["Cache-Tag"] == f"{ALL},{path_key(DOMAIN, '/offer')},one,two"
    assert response_headers["Cloudflare-CDN-Cache-Control"] == "max-age=300"


def test_a_lab_purges_no_cdn(production: Environment) -> None:
    given = {**CDN, "cache_cdn_api": ""}
    assert production.value("cache", "production-1", "__cache_relay_settings.cdn", **given) == "fastly"
    assert production.value("cache", "production-1", "__cache_relay_settings.cdn", **given, trivet_lab="lab") == ""


def test_popular_guest_pages_are_warmed_after_a_full_purge(nodes: list[Node]) -> None:
    wanted = '/wanted?q=%22a"&b=\\n'
    for path in ("/wanted", "/crawled", "/of-dealers"):
        cookie = [("Set-Cookie", "X-Magento-Vary=d1")] * (path == "/of-dealers")
        shop.pages[path] = lambda _, cookie=cookie: tagged("", "a", *cookie)
    for _ in range(3):
        kept(nodes[:1], wanted)
        kept(nodes[:1], "/of-dealers", {"Cookie": "X-Magento-Vary=d1"})
    varnish(nodes[0], "/crawled")
    before = {path: shop.made(path) for path in (wanted, "/crawled", "/of-dealers")}
    purge(nodes[2], pattern=".*")
    until(lambda: shop.made(wanted) > before[wanted], 60)
    until(lambda: (nodes[0].agent("cache", "look", f"http://{DOMAIN}{wanted}")["left_seconds"] or 0) > 0, 30)
    assert {path: shop.made(path) for path in before} == {**before, wanted: before[wanted] + 1}


@pytest.mark.parametrize(
    ("role", "given", "words"),
    [
        ("edge", {}, ""),
        ("edge", {"edge_enabled": False}, "set edge_enabled"),
        ("edge", {"edge_origin_addresses": "192.0.2.21"}, "edge_origin_addresses"),
        ("edge", {"edge_origin_addresses": ["192.0.2.0/24"]}, "edge_origin_addresses"),
        ("edge", {"edge_file_paths": ['/a"b']}, "edge_file_paths"),
        ("edge", {"edge_names": ["far.shop.example"]}, "needs dns_enabled"),
        ("haproxy", {"cache_enabled": False}, "edge_enabled needs cache_enabled"),
        ("cache", CDN, ""),
        ("cache", {**CDN, "cache_cdn_id": "a/../b"}, "cache_cdn_id"),
        ("cache", {**CDN, "cache_cdn_token": f"{TOKEN}\n"}, "cache_cdn_token"),
        ("cache", {**CDN, "haproxy_cdn_networks": []}, "haproxy_cdn_networks"),
        ("cache", {"cache_warm_pages": -1}, "cache_warm_pages"),
    ],
)
def test_bad_settings_are_named(production: Environment, role: str, given: dict[str, object], words: str) -> None:
    on = {"edge_enabled": True, "cache_enabled": True, **given}
    complaints = production.value(role, "production-1", f"__{role}_complaints", **on)
    assert len(complaints) == bool(words) and words in "".join(complaints)


@pytest.mark.parametrize(
    ("edge", "words"),
    [
        ({"edge_names": "Far.edge.shop.example"}, ""),
        ({"edge_names": ["far.other.example"]}, "edge_names must be"),
        ({"edge_names": ["../edge.shop.example"]}, "edge_names must be"),
        ({"edge_names": ["edge.shop.example"]}, "edge_names must be"),
        ({"edge_names": ["far.edge.shop.example"], "ansible_host": "far.example"}, "set edge_address"),
    ],
)
def test_bad_names_of_an_edge_are_refused(tmp_path: Path, edge: dict[str, object], words: str) -> None:
    environment = Environment("production", tmp_path, edges={"edge-1": {**EDGES["edge-1"], **edge}})
    on = {"dns_enabled": True, "dns_zone": "edge.shop.example"}
    complaints = environment.value("dns", "production-1", "__dns_complaints", **on)
    assert len(complaints) == bool(words) and words in "".join(complaints)
