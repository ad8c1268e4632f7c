# SPDX-License-Identifier: GPL-3.0-or-later
"""The pages workload sends only GET requests, only to the site, and only for allowed pages."""

from __future__ import annotations

import asyncio
import gzip
from collections.abc import Callable
from typing import Any

import pytest

from tests.unit.probe.other_servers import SiteServer, page
from tests.unit.probe.shop_server import Fault, Reply
from trivet.probe import FailureKind, Probe, ProbeError, ProbeReport, ProbeSettings
from trivet.probe.workloads import pages
from trivet.probe.workloads.site import (
    allowed_targets,
    extract_links,
    is_read_only,
    local_target,
    parse_robots,
    sitemap_locations,
)

QUICK: dict[str, Any] = {"rate": 150.0, "duration": 0.5, "timeout": 10.0, "clients": 8}
HOSTS = frozenset({"shop.example"})
BASE = "https://shop.example/"


def run_probe(
    prepare: Callable[[SiteServer], None],
    inject: Callable[[SiteServer], None] = lambda site: None,
    prefix: str = "",
    **settings: Any,
) -> tuple[ProbeReport, SiteServer]:
    """Run the probe against a new fake site. `inject` is called once the load has started."""

    async def run() -> tuple[ProbeReport, SiteServer]:
        async with SiteServer() as site:
            prepare(site)

            def listen(event: dict[str, Any]) -> None:
                if event["event"] == "started":
                    inject(site)

            values = {"urls": (site.url + prefix,), "contract": "pages", **QUICK, **settings}
            return await Probe(ProbeSettings(**values), listen).run(), site

    return asyncio.run(run())


def requested_paths(site: SiteServer) -> set[str]:
    return {request.path for request in site.requests}


def test_uses_home_page_links_without_a_sitemap() -> None:
    report, site = run_probe(lambda site: site.link("/a", "/b.html", "/c?page=2"))
    assert report.ok, report.failures
    assert set(report.kinds) == {"home", "page"}
    assert report.orders is None
    assert requested_paths(site) == {"/robots.txt", "/sitemap.xml", "/", "/a", "/b.html", "/c"}
    assert ProbeReport.from_json(report.to_json()) == report


def test_sends_only_get_and_avoids_action_urls() -> None:
    acts = (
        "/logout",
        "/customer/account/logout/",
        "/checkout/cart/",
        "/item/1/delete",
        "/page?action=remove",
        "/add-to-cart",
        "/wp-admin/",
        "/newsletter/unsubscribe",
        "http://elsewhere.example/x",
        "mailto:a@b.example",
        "/file.pdf",
    )
    report, site = run_probe(lambda site: site.link("/good", *acts))
    assert report.ok
    assert {request.method for request in site.requests} == {"GET"}
    assert not any(request.body for request in site.requests)
    assert requested_paths(site) == {"/robots.txt", "/sitemap.xml", "/", "/good"}


def test_prefers_sitemaps_and_follows_nested_and_compressed_ones() -> None:
    def prepare(site: SiteServer) -> None:
        site.link("/linked")
        for target in ("/one", "/two"):
            site.pages[target] = page(target)
        site.files["/robots.txt"] = f"Sitemap: {site.url}/maps/index.xml\n".encode()
        index = f"<sitemapindex><sitemap><loc>{site.url}/maps/1.xml.gz</loc></sitemap></sitemapindex>"
        site.files["/maps/index.xml"] = index.encode()
        urls = f"<urlset><url><loc>{site.url}/one</loc></url><url><loc><![CDATA[{site.url}/two]]></loc></url></urlset>"
        site.files["/maps/1.xml.gz"] = gzip.compress(urls.encode())

    report, site = run_probe(prepare)
    assert report.ok
    assert {"/one", "/two"} < requested_paths(site)
    assert "/linked" not in requested_paths(site)


def test_respects_robots_txt() -> None:
    def prepare(site: SiteServer) -> None:
        site.link("/open", "/private/x", "/private/allowed", "/find?q=1")
        site.files["/robots.txt"] = (
            b"User-agent: *\nDisallow: /private/ # secret\nAllow: /private/allowed\nDisallow: /*?q=\n"
        )

    report, site = run_probe(prepare)
    assert report.ok
    assert requested_paths(site) == {"/robots.txt", "/sitemap.xml", "/", "/open", "/private/allowed"}


def test_does_not_probe_a_site_that_disallows_everything() -> None:
    def prepare(site: SiteServer) -> None:
        site.link("/a")
        site.files["/robots.txt"] = b"User-agent: trivet-probe\nDisallow: /\n"

    with pytest.raises(ProbeError, match="found no page that may be requested"):
        run_probe(prepare)


def test_skips_failing_pages_and_limits_the_page_count(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(pages, "MAXIMUM_PAGES", 5)

    def prepare(site: SiteServer) -> None:
        site.link("/gone", "/moved", *(f"/p{number}" for number in range(18)))
        del site.pages["/gone"]
        site.pages["/moved"] = Reply(302, b"", {"Location": "/login"})

    report, site = run_probe(prepare)
    assert report.ok
    assert len(requested_paths(site) - {"/", "/robots.txt", "/sitemap.xml"}) == 5


FAULTS = [
    (Fault(reset=True), FailureKind.RESET),
    (Fault(close=True, sent=40), FailureKind.CLOSED_EARLY),
    (Fault(status=503), FailureKind.STATUS_5XX),
    (Fault(status=404), FailureKind.STATUS_4XX),
    (Fault(status=302), FailureKind.STATUS_3XX),
    (Fault(body=b"<html>half a page"), FailureKind.BAD_BODY),
    (Fault(body=b""), FailureKind.BAD_BODY),
]


@pytest.mark.parametrize(("fault", "kind"), FAULTS)
def test_detects_every_fault(fault: Fault, kind: FailureKind) -> None:
    def inject(site: SiteServer) -> None:
        site.fault = lambda request: fault

    report, _ = run_probe(lambda site: site.link("/a"), inject, duration=0.2)
    assert report.total.failures_by_kind == {kind: 30}


def test_accepts_a_page_that_never_had_a_closing_tag() -> None:
    def prepare(site: SiteServer) -> None:
        site.link("/fragment")
        site.pages["/fragment"] = Reply(200, b"<p>no end", {"Content-Type": "text/html"})

    report, _ = run_probe(prepare)
    assert report.ok, report.failures


def test_stays_below_the_base_url_path() -> None:
    def prepare(site: SiteServer) -> None:
        site.pages["/shop/"] = page('<a href="a">a</a><a href="/other">o</a>')
        site.pages["/shop/a"] = page("a")

    report, site = run_probe(prepare, prefix="/shop")
    assert report.ok
    assert requested_paths(site) == {"/robots.txt", "/sitemap.xml", "/shop/", "/shop/a"}


@pytest.mark.parametrize(
    ("target", "may"),
    [
        ("/", True),
        ("/blog/2026/a-post.html", True),
        ("/index.php?id=3", True),
        ("/v1.2", True),
        ("/accessories", True),
        ("/sign-out", False),
        ("/SignOut", False),
        ("/customer/account/logoutSuccess", False),
        ("/onepagecheckout", False),
        ("/x?do=%64elete", False),
        ("/api/users", False),
        ("/sales/order/history", False),
        ("/pic.jpg", False),
    ],
)
def test_classifies_read_only_urls(target: str, may: bool) -> None:
    assert is_read_only(target) is may


def test_ignores_other_hosts_and_schemes() -> None:
    for location in (
        "https://other.example/",
        "//other.example/x",
        "ftp://shop.example/",
        "javascript:x()",
        "http://[",
    ):
        assert local_target(location, BASE, HOSTS) is None
    assert local_target("HTTP://SHOP.example/a b", BASE, HOSTS) is None
    assert local_target("../a?x=1#top", BASE + "b/c", HOSTS) == "/a?x=1"
    assert allowed_targets(["/a", "/a#2", "a"], BASE, HOSTS, parse_robots("")) == ["/a"]


def test_ignores_nofollow_links() -> None:
    text = '<a href="/a">a</a><a rel="nofollow" href="/b">b</a><a download href="/c">c</a><link href="/d"><a>no</a>'
    assert extract_links(text) == ["/a"]


def test_parses_robots_txt_rules() -> None:
    own = parse_robots(
        "User-agent: *\nDisallow: /\n\nUser-agent: other\nUser-agent: Trivet-Probe\nDisallow: /x$\nAllow: /\n"
    )
    assert own.allows("/") and own.allows("/xy") and not own.allows("/x")
    everybody = parse_robots(
        "nonsense\nUser-agent: *\nDisallow:\nCrawl-delay: 1\nDisallow: /*.php\nSitemap: https://a/s.xml"
    )
    assert everybody.allows("/a") and not everybody.allows("/b/c.php?d=1")
    assert everybody.sitemaps == ("https://a/s.xml",)
    assert parse_robots("User-agent: somebody\nDisallow: /").allows("/")


def test_invalid_sitemap_has_no_locations() -> None:
    assert sitemap_locations(b"\x1f\x8bbroken") == ([], [])
    assert sitemap_locations(b"<html>") == ([], [])
