# SPDX-License-Identifier: GPL-3.0-or-later
"""A real nginx caches responses and processes includes according to a project's routes."""

from __future__ import annotations

import http.client
import shutil
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from tests.templates.conftest import Environment
from tests.templates.daemons import Daemons
from tests.templates.test_application_nginx import Answer, Site, serving
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import web
from trivet.node.services.application.instance import Instance
from trivet.node.specs.service_spec import SettingValues
from trivet.node.specs.web import NGINX_PORT
from trivet.release.project import Project, check
from trivet.release.runtime import cache, nginx
from trivet.release.runtime.sites import render_sites

ADDRESS = "127.0.0.3"
APPLICATION = """name: shop
type: php:8.2
web:
  locations:
    /: {root: pub, passthru: /index.php, index: [index.php], expires: 1h}
"""
API = APPLICATION.replace("shop", "api").replace("root: pub,", "root: public,")
ROUTES = """
"https://{default}/":
  type: upstream
  upstream: shop:http
  cache: {enabled: true, default_ttl: 60, cookies: [PHPSESSID, '/^(mage|ahead)-/'], headers: [Accept-Language]}
"https://{default}/strict/": {type: upstream, upstream: 'shop:http', cache: {enabled: true}}
"https://{default}/live": {type: upstream, upstream: 'shop:http', cache: false, ssi: {enabled: true}}
"https://{default}/any/": {type: upstream, upstream: 'shop:http', cache: {default_ttl: 60, cookies: []}}
"https://{default}/v1/": {type: upstream, upstream: 'api:http'}
"https://plain.{default}/": {type: upstream, upstream: 'shop:http'}
"""
PART = '<p>page</p><!--#include virtual="/any/part?answer=Cache-Control:max-age=60" -->'


@dataclass
class Visitor:
    """A client whose requests have HAProxy's headers."""

    port: int

    def ask(self, path: str, method: str = "GET", host: str = "shop.example", **headers: str) -> Answer:
        connection = http.client.HTTPConnection(ADDRESS, self.port, timeout=10)
        request_headers = {"Host": host, "X-Forwarded-Proto": "https", "X-Forwarded-For": "192.0.2.7"}
        request_headers |= {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method, path, headers={name: value for name, value in request_headers.items() if value})
        answer = connection.getresponse()
        response = Answer(answer.status, dict(answer.headers.items()), answer.read().decode())
        connection.close()
        return response

    def states(self, path: str, *cookies: str, **headers: str) -> list[str | None]:
        """Send one request per cookie header, and return the X-Cache values."""
        return [self.ask(path, Cookie=cookie, **headers).headers.get("X-Cache") for cookie in cookies]


def read(folder: Path) -> Project:
    (folder / ".magento").mkdir()
    (folder / ".magento.app.yaml").write_text(APPLICATION, encoding="utf-8")
    (folder / "api").mkdir()
    (folder / "api" / ".magento.app.yaml").write_text(API, encoding="utf-8")
    (folder / ".magento" / "routes.yaml").write_text(ROUTES, encoding="utf-8")
    project = check(folder, domains=["shop.example"])
    assert project.errors == ()
    return project


def around(production: Environment, base: str) -> str:
    """Return the part of the role's nginx.conf that the site servers depend on."""
    text = production.written("nginx")["/etc/nginx/nginx.conf"].content
    kept = text[text.index("proxy_cache_path") : text.index("    # The servers of the active release")]
    logged = text[text.index("log_format") : text.index("access_log")]
    trusted = "set_real_ip_from 127.0.0.1; real_ip_header X-Forwarded-For; real_ip_recursive on;"
    return "\n".join([trusted, logged, kept.replace("/var/cache/nginx", f"{base}/cache")])


def instance(project: Project, site: Site, number: int) -> Instance:
    applications = {item.name: item for item in project.applications}
    release = "shop-0123456789ab"
    name = f"{release}-{number:08d}"
    first = Instance(
        name=name,
        release=release,
        application="shop",
        user="shop",
        archive_sha256="0" * 64,
        health_page="/health_check.php",
        domain="shop.example",
        nginx=nginx.render_server(applications["shop"], site.places),
        sites=render_sites(project.routes, ["shop", "api"], name),
    )
    directives = nginx.render_server(applications["api"], site.places)
    return replace(first, beside=(replace(first, application="api", address="127.0.0.4", nginx=directives, sites={}),))


@pytest.fixture(scope="module")
def visitor(daemons: Daemons, production: Environment, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Visitor]:
    with visiting(daemons, production, tmp_path_factory.mktemp("project")) as client:
        yield client


@contextmanager
def visiting(daemons: Daemons, production: Environment, folder: Path, *, cached: bool = False) -> Iterator[Visitor]:
    site = Site(daemons.root)
    project = read(folder)
    site.write("app/pub/index.php", "app/public/index.php")
    for name in ("live/page.html", "any/page.html"):
        site.write(f"app/pub/{name}")
        (site.outside / "app/pub" / name).write_text(PART, encoding="utf-8")
    with socket.socket() as free:
        free.bind((ADDRESS, 0))
        port = free.getsockname()[1]
    config = NodeConfig("test", "node-1", 1, ADDRESS, "lo", (), terms=SettingValues({str(NGINX_PORT.name): port}))
    active = instance(project, site, 1)
    if cached:
        active = replace(
            active,
            nginx=cache.add_instance_header(active.nginx, active.name),
            sites=cache.exclude_tagged_pages(active.sites),
        )
    servers = web.active_server(active, config)
    try:
        with serving(site, "", around(production, site.base) + servers):
            yield Visitor(port)
    finally:
        shutil.rmtree(site.outside, ignore_errors=True)


def test_caches_get_and_head(visitor: Visitor) -> None:
    first, second = visitor.ask("/a?b=1"), visitor.ask("/a?b=1")
    assert (first.headers["X-Cache"], second.headers["X-Cache"]) == ("MISS", "HIT")
    assert first.body == second.body and first.parameters["REMOTE_ADDR"] == "192.0.2.7"
    assert visitor.ask("/a?b=1", "HEAD").headers["X-Cache"] == "HIT"
    assert visitor.ask("/a?b=2").headers["X-Cache"] == "MISS"
    posted = visitor.ask("/a?b=1", "POST")
    assert posted.headers["X-Cache"] == "BYPASS" and posted.parameters["REQUEST_METHOD"] == "POST"


@pytest.mark.parametrize(
    ("header", "state"),
    [
        ("Cache-Control:max-age=60", "HIT"),
        ("Cache-Control:private", "MISS"),
        ("Cache-Control:no-store", "MISS"),
        ("Cache-Control:no-cache", "MISS"),
        ("Cache-Control:max-age=0", "MISS"),
        ("Cache-Control:max-age=60&answer=Set-Cookie:a=b", "MISS"),
        ("X-Other:1", "HIT"),
        ("Status:404", "MISS"),
    ],
)
def test_response_headers_control_caching(visitor: Visitor, header: str, state: str) -> None:
    assert visitor.states(f"/said?answer={header}", "", "") == ["MISS", state]


def test_without_default_ttl_caches_only_explicitly_cacheable_responses(visitor: Visitor) -> None:
    assert visitor.states("/strict/a", "", "") == ["MISS", "MISS"]
    assert visitor.states("/strict/a?answer=Cache-Control:max-age=60", "", "") == ["MISS", "HIT"]


def test_any_cookie_bypasses_the_cache_unless_the_route_lists_cookies(visitor: Visitor) -> None:
    path = "/strict/c?answer=Cache-Control:max-age=60"
    assert visitor.states(path, "", "a=b", "") == ["MISS", "BYPASS", "HIT"]
    assert visitor.states("/any/c", "", "a=b") == ["MISS", "HIT"]


def test_listed_cookies_are_part_of_the_cache_key(visitor: Visitor) -> None:
    cookies = ("", "_ga=1", "PHPSESSID=1", "_ga=2; PHPSESSID=1", "PHPSESSID=2", "XPHPSESSID=2")
    assert visitor.states("/named", *cookies) == ["MISS", "HIT", "MISS", "HIT", "MISS", "HIT"]
    cookies = ("", "x=1; mage-a=1; mage-b=1", "x=1; mage-a=1; mage-b=2", "x=1; mage-a=1; mage-b=1", "image-a=1")
    assert visitor.states("/expression", *cookies) == ["MISS", "MISS", "MISS", "HIT", "HIT"]


def test_listed_headers_are_part_of_the_cache_key(visitor: Visitor) -> None:
    states = [visitor.ask("/h", Accept_Language=name, Accept=name).headers["X-Cache"] for name in ("de", "fr", "de")]
    assert states == ["MISS", "MISS", "HIT"]
    assert visitor.ask("/h", Accept_Language="de", Accept="x").headers["X-Cache"] == "HIT"
    varied = "/v?answer=Vary:X-Group"
    assert [visitor.ask(varied, X_Group=name).headers["X-Cache"] for name in ("a", "b", "b")] == ["MISS", "MISS", "HIT"]


def test_authorization_bypasses_the_cache(visitor: Visitor) -> None:
    assert visitor.states("/me", "", "", Authorization="Bearer 1") == ["BYPASS", "BYPASS"]
    assert visitor.states("/me", "") == ["MISS"]


def test_health_checks_and_warm_ups_reach_the_application(visitor: Visitor) -> None:
    assert visitor.states("/health", "", "") == ["MISS", "HIT"]
    one, other = (visitor.ask("/health", X_Forwarded_Proto="") for _ in range(2))
    assert one.parameters["ANSWER"] < other.parameters["ANSWER"] and one.headers["X-Cache"] == "BYPASS"


def test_route_enables_ssi(visitor: Visitor) -> None:
    page = visitor.ask("/live/page.html")
    assert page.body.startswith('<p>page</p>{"QUERY_STRING"') and '"REQUEST_URI": "/any/part?' in page.body
    assert "X-Cache" not in page.headers
    assert visitor.ask("/live/page.html").body == page.body, "the fragment's route caches it"
    assert visitor.ask("/any/page.html").body == PART


@pytest.mark.parametrize(
    ("path", "root"),
    [("/v1/x?y=%20", "/app/public"), ("/v1", "/app/public"), ("/v10", "/app/pub"), ("/v2/v1/x", "/app/pub")],
)
def test_path_is_served_by_the_application_of_its_route(visitor: Visitor, path: str, root: str) -> None:
    got = visitor.ask(path).parameters
    assert (got["DOCUMENT_ROOT"], got["REQUEST_URI"], got["HTTP_HOST"]) == (root, path, "shop.example")


def test_host_without_cache_or_ssi_goes_directly_to_the_application(visitor: Visitor) -> None:
    for _ in range(2):
        answer = visitor.ask("/a?b=1", host="plain.shop.example")
        assert "X-Cache" not in answer.headers and answer.parameters["HTTP_HOST"] == "plain.shop.example"


def test_each_release_has_its_own_cache_key(tmp_path: Path, daemons: Daemons) -> None:
    project, site = read(tmp_path), Site(daemons.root)
    one, other = (instance(project, site, number).sites["shop.example"] for number in (1, 2))
    assert one != other and one.replace("-00000001|", "-00000002|") == other


def test_internal_pages_are_not_exposed(visitor: Visitor) -> None:
    assert visitor.ask("/nginx-status").status == 404
    assert visitor.ask("/trivet-instance", X_Forwarded_Proto="").status == 404


def test_tagged_page_is_left_to_the_page_cache(daemons: Daemons, production: Environment, tmp_path: Path) -> None:
    with visiting(daemons, production, tmp_path, cached=True) as visitor:
        assert visitor.states("/a?answer=X-Magento-Tags:cat_p_1", "", "") == ["MISS", "MISS"]
        assert visitor.states("/a", "", "") == ["MISS", "HIT"]
        assert visitor.ask("/a").headers["X-Trivet-Instance"] == "shop-0123456789ab-00000001"
