# SPDX-License-Identifier: GPL-3.0-or-later
"""The HTTP limits and the retry budget through the whole chain: edge, HAProxy, Varnish, nginx and PHP-FPM."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator
from http.client import HTTPConnection

import pytest

from tests.templates.caches import EDGES, WITH_EDGES
from tests.templates.edge import DOMAIN, PACKAGES, RELEASE, Node, machines, until
from trivet.node.specs.cache import RELAY_UNIT, VARNISH_UNIT
from trivet.node.specs.web import ATTEMPTS, MAX_HEADER_KIB, MAX_URL_KIB

KIB, MIB = 1024, 1024 * 1024
SETTINGS = {
    "cache_enabled": True,
    "trivet_http_max_body_mib": 70,
    "trivet_http_timeout_seconds": 4,
    "trivet_http_admin_timeout_seconds": 30,
}
APPLICATION = """<?php
if (isset($_GET['run'])) file_put_contents("/srv/shared/runs/$_GET[run]", '.', FILE_APPEND);
if (isset($_GET['crash'])) exec('kill -9 ' . getmypid());
if (isset($_GET['status'])) http_response_code((int) $_GET['status']);
sleep((int) ($_GET['sleep'] ?? 0));
if (isset($_GET['cached'])) {
    header('Cache-Control: max-age=86400, public, s-maxage=86400');
    header('X-Magento-Tags: ' . implode(',', array_map(fn ($id) => "cat_p_$id", range(1, 4000))));
}
echo json_encode([
    'store' => $_COOKIE['store'] ?? '', 'cookies' => strlen($_SERVER['HTTP_COOKIE'] ?? ''),
    'url' => strlen($_SERVER['REQUEST_URI']), 'upload' => $_FILES['file']['size'] ?? 0,
    'seconds' => ini_get('max_execution_time'),
]);
"""
PREPARE = """
useradd --system --user-group store
mkdir -p /run/php /var/cache/nginx /srv/store-local/log /srv/shared/runs
chmod 777 /srv/shared /srv/shared/runs /srv/store-local/log
"""


@pytest.fixture(scope="module")
def chain(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    """Three nodes, and an edge."""
    folder, roles = tmp_path_factory.mktemp("limits"), ["agent", "cache", "nginx", "php_fpm"]
    with machines(
        folder, PACKAGES, roles, 3, **{**WITH_EDGES, "edges": {"edge-1": EDGES["edge-1"]}}, **SETTINGS
    ) as all_:
        *nodes, edge = all_
        for node in nodes:
            node.run("sh", "-ec", PREPARE).check_returncode()
            node.write("/srv/store/pub/index.php", APPLICATION)
            node.write("/srv/store/pub/health_check.php", "")
            for command in ([f"php-fpm{RELEASE.php}", "--daemonize"], ["nginx"]):
                started = node.run(
                    "sh", "-c", '"$@" </dev/null >/tmp/log 2>&1 || { cat /tmp/log; exit 1; }', "sh", *command
                )
                assert started.returncode == 0, started.stdout
        for machine in all_:
            machine.start_proxy()
            machine.start(VARNISH_UNIT)
            machine.start(RELAY_UNIT)
        until(lambda: all(node.uses("web") == node.uses("cache") == 3 for node in nodes), 60)
        until(lambda: (edge.uses("cache"), edge.uses("nodes")) == (1, 3), 60)
        until(lambda: all(machine.get("/?cached").found == "HIT" for machine in all_), 60)
        yield all_


@pytest.fixture(params=[0, 3], ids=["node", "edge"])
def front(chain: list[Node], request: pytest.FixtureRequest) -> Node:
    return chain[request.param]


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_headers_and_urls_have_one_limit(front: Node, method: str) -> None:
    cookies, url = "a=" + "x" * (MAX_HEADER_KIB.default * KIB - 500), "/?" + "x" * (MAX_URL_KIB.default * KIB - 2)
    assert json.loads(front.get("/", {"Cookie": cookies}, method=method).text)["cookies"] == len(cookies)
    assert json.loads(front.get(url, {"Cookie": cookies[: 15 * KIB]}, method=method).text)["url"] == len(url)
    assert front.get("/", {"Cookie": cookies + "x" * 2 * KIB}, method=method).status == 431
    assert front.get(url + "x" * 2 * KIB, method=method).status == 414


def test_one_setting_raises_the_upload_limit(front: Node) -> None:
    def upload(size: int, *, send: bool) -> tuple[int, bytes]:
        head, tail = b'--b\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n', b"\r\n--b--\r\n"
        headers = {"Content-Type": "multipart/form-data; boundary=b", "Content-Length": str(len(head + tail) + size)}
        connection = HTTPConnection(front.address, timeout=60)
        connection.request("POST", "/", head + bytes(size) + tail if send else head, {"Host": DOMAIN, **headers})
        with connection.getresponse() as response:
            return response.status, response.read()

    assert json.loads(upload(66 * MIB, send=True)[1])["upload"] == 66 * MIB
    assert upload(71 * MIB, send=False)[0] == 413


def runs(chain: list[Node], name: str) -> int:
    return (chain[0].root / "srv/shared/runs" / name).stat().st_size


def test_admin_requests_may_take_longer(chain: list[Node], front: Node) -> None:
    name = uuid.uuid4().hex
    assert front.get(f"/?sleep=6&run={name}").status == 504 and runs(chain, name) == 1
    assert json.loads(front.get("/admin/?sleep=6", {"Cookie": "a=b; admin=1"}).text)["seconds"] == "30"


@pytest.mark.parametrize(
    ("query", "method", "status", "count"),
    [
        *((query, "GET", 502, ATTEMPTS.default) for query in ("crash", "status=502")),
        *((query, "POST", 502, 1) for query in ("crash", "status=502")),
        *((f"status={status}", "GET", status, 1) for status in (500, 504)),
    ],
)
def test_a_failing_page_runs_within_one_budget(
    chain: list[Node], front: Node, query: str, method: str, status: int, count: int
) -> None:
    name = uuid.uuid4().hex
    assert (front.get(f"/?{query}&run={name}", method=method).status, runs(chain, name)) == (status, count)


@pytest.mark.parametrize("cookie", ["store=de", "a=b; store=de; c=d", "a=b;store=de", "mystore=fr; store=de"])
def test_the_store_cookie_selects_its_page(front: Node, cookie: str) -> None:
    for _ in range(2):
        assert json.loads(front.get("/?cached", {"Cookie": cookie}).text)["store"] == "de"
        assert json.loads(front.get("/?cached", {"Cookie": "mystore=de"}).text)["store"] == ""
    until(lambda: front.get("/?cached", {"Cookie": cookie}).found == "HIT", 30)
