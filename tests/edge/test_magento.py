# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Magento behind the page cache.

TRIVET_EDGE_LAB names a three-node lab with ``cache_enabled``, whose Magento has Luma, a simple product and two
releases. The tests add customers and change that product. They ask its edges too.
TRIVET_EDGE_SECONDS says how long customers try to see one another's pages.
"""

from __future__ import annotations

import json
import os
import random
import re
import time
import uuid
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from urllib.parse import urlencode

import pytest

from tests.failures.commands import healthy, incus, on, trivet
from tests.templates.edge import UNVERIFIED, Answer, load, until
from trivet.api import load_environment, measured
from trivet.containers.power import power_off
from trivet.node.services.cache.relay import DOWNSTREAM_DELAY_SECONDS, REPEAT_SECONDS

LAB = os.environ.get("TRIVET_EDGE_LAB", "")
SECONDS = float(os.environ.get("TRIVET_EDGE_SECONDS", "3600"))
RATE = 2.0
PRICES = ["19.11", "17.22", "15.33", "13.44"]
"""By customer group; guests are the first."""
RUN = uuid.uuid4().hex[:8]
CUSTOMERS = {f"{name}{RUN}": group for name, group in (("anna", 1), ("bert", 1), ("cleo", 2), ("dora", 3))}
PASSWORD = f"A1-{uuid.uuid4().hex}"

pytestmark = pytest.mark.skipif(not LAB, reason="TRIVET_EDGE_LAB names no lab with a Magento")


class Magento:
    """The lab's shop, and its product."""

    def __init__(self) -> None:
        self.environment = load_environment(LAB)
        self.addresses = [*self.environment.gateways, *(edge.address for edge in self.environment.edges)]
        self.each = range(len(self.addresses))
        wanted = json.dumps({"customers": CUSTOMERS, "prices": PRICES, "password": PASSWORD})
        product = json.loads(self.php("prepare", wanted).splitlines()[-1])
        self.path, self.tag = product["path"], f"cat_p_{product['id']}"

    def php(self, *words: str) -> str:
        code = Path(__file__).with_name("magento.php").read_text(encoding="utf-8").removeprefix("<?php")
        return trivet("ssh", LAB, "--", "php", "-r", code, *words).stdout

    def get(self, target: str, gateway: int = 0, cookies: dict[str, str] | None = None, form: str = "") -> Answer:
        """Send a request like a browser, and update ``cookies``."""
        cookies = {} if cookies is None else cookies
        headers = {"Host": self.environment.domain, "Cookie": "; ".join(map("=".join, cookies.items()))}
        headers |= {"Content-Type": "application/x-www-form-urlencoded"} if form else {}
        address = self.addresses[gateway % len(self.addresses)]
        with closing(HTTPSConnection(address, context=UNVERIFIED, timeout=120)) as connection:
            connection.request("POST" if form else "GET", target, form or None, headers)
            answer = connection.getresponse()
            for cookie in answer.headers.get_all("Set-Cookie", []):
                name, _, cookies[name] = cookie.partition(";")[0].partition("=")
                if cookies[name] == "deleted":
                    del cookies[name]
            return Answer(answer.status, answer.headers, answer.read().decode())

    def keep(self) -> None:
        until(lambda: {self.get(self.path, gateway).found for gateway in self.each} == {"HIT"})

    def save_and_read(self) -> float:
        """Save the product, and return how long any gateway address still served the old page."""
        self.keep()
        self.php("save", title := uuid.uuid4().hex)
        saved, old = time.monotonic(), 0.0
        for gateway in self.each:
            # Measure from the start of the request: rendering the new page does not count as stale time.
            while (asked := time.monotonic()) and title not in self.get(self.path, gateway).text:
                old = asked - saved
                assert old < REPEAT_SECONDS[0] + DOWNSTREAM_DELAY_SECONDS
                time.sleep(0.1)
        return round(old, 1)


@pytest.fixture(scope="module")
def shop() -> Magento:
    return Magento()


def test_pages_are_cached_and_magento_purges_them(shop: Magento) -> None:
    shop.keep()
    page = shop.get(shop.path)
    assert 'class="navigation"' in page.text and "<esi:" not in page.text and "Set-Cookie" not in page.headers
    graphql = "/graphql?" + urlencode({"query": "{categoryList{id name}}"})
    until(lambda: (answer := shop.get(graphql)).found == "HIT" and "categoryList" in answer.text)
    print("seconds of an old page:", [shop.save_and_read() for _ in range(3)])


def cookies_of(shop: Magento, name: str) -> dict[str, str]:
    """Return the cookies of a logged-in customer, or of a guest."""
    cookies = {"form_key": RUN * 2}
    if name in CUSTOMERS:
        form = {**cookies, "login[username]": f"{name}@example.com", "login[password]": PASSWORD}
        shop.get("/customer/account/loginPost/", 0, cookies, urlencode(form))
        assert name in shop.get("/customer/account/", 1, cookies).text
    return cookies


def test_guest_does_not_see_a_session_graphql_price(shop: Magento) -> None:
    price = "price_range{minimum_price{final_price{value}}}"
    query = f'{{{RUN.join("aa")}:products(filter:{{url_key:{{eq:"{shop.path[1:-5]}"}}}}){{items{{{price}}}}}}}'
    target, cookies = "/graphql?" + urlencode({"query": query}), cookies_of(shop, f"dora{RUN}")
    del cookies["X-Magento-Vary"]
    assert PRICES[3] in shop.get(target, 0, cookies).text
    assert PRICES[0] in shop.get(target).text


def test_a_profile_has_the_route_and_the_functions_of_magento(shop: Magento) -> None:
    if not shop.environment.variables.get("metrics_enabled"):
        pytest.skip("the lab has no metrics")
    output = trivet("debug", "profile", LAB, shop.path, "--json").stdout
    assert "catalog_product_view" in output and any(
        "Magento\\" in one for one in json.loads(output)["profile"]["stacks"]
    )


def test_no_customer_sees_the_page_of_another(shop: Magento) -> None:
    def visit(name: str) -> Counter[str | None]:
        cookies, cache_states = cookies_of(shop, name), Counter[str | None]()
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            # Change the URL periodically, so that each customer is sometimes the first to request it.
            target, gateway = f"{shop.path}?round={time.monotonic() // 10}", random.choice(shop.each)
            if random.random() < 0.05:
                shop.get(target, gateway, {key: value for key, value in cookies.items() if key != "X-Magento-Vary"})
            if name in CUSTOMERS and random.random() < 0.01:
                own = shop.get("/customer/section/load/?sections=customer", gateway, cookies).text
                assert [other for other in CUSTOMERS if other in own] == [name]
            page = shop.get(target, gateway, cookies)
            price = re.findall(r'data-price-amount="([\d.]+)"\s+data-price-type="finalPrice"', page.text)[0]
            assert price == PRICES[CUSTOMERS.get(name, 0)]
            assert page.found == "UNCACHEABLE" or not any(other in page.text for other in CUSTOMERS)
            cache_states[page.found] += 1
            time.sleep(0.05)
        return cache_states

    with ThreadPoolExecutor(len(CUSTOMERS) + 1) as pool:
        seen = list(pool.map(visit, [*CUSTOMERS, "guest"]))
    print(sum(seen, Counter()))
    assert all(cache_states["HIT"] > cache_states["MISS"] for cache_states in seen)


def catalogue(shop: Magento) -> list[str]:
    """The home page, the categories of its menu, and their products."""
    link = rf'href="https://{re.escape(shop.environment.domain)}(/[\w-]+\.html)"'
    categories = re.findall(link, shop.get("/").text)
    return sorted({"/", *categories, *(path for one in categories for path in re.findall(link, shop.get(one).text))})


def hit_rate(shop: Magento, pages: list[str], during: Callable[[], object]) -> float:
    cache_states = Counter[str | None]()

    def visit(number: int) -> Answer:
        answer = shop.get(random.choice(pages), number)
        cache_states[answer.found] += 1
        return answer

    with load(visit, customers=2):
        during()
    print(f"{len(pages)} pages: {cache_states}")
    return cache_states["HIT"] / cache_states.total()


def test_most_pages_are_hits_while_orders_and_saves_go_on(shop: Magento) -> None:
    def saves(_listener: object) -> None:
        for _ in range(6):
            shop.php("save", uuid.uuid4().hex)
            time.sleep(15)

    reports = []
    rate = hit_rate(shop, catalogue(shop), lambda: reports.append(measured(shop.environment, RATE, saves)[0]))
    print(f"{reports[0].orders.acknowledged} orders")
    assert rate >= 0.95 and reports[0].orders.acknowledged > 0


def test_wanted_pages_are_warm_after_a_flush(shop: Magento) -> None:
    # Until the last save is indexed, and its purges are repeated.
    time.sleep(60 + REPEAT_SECONDS[-1])
    pages = catalogue(shop)
    for page in pages * 3:
        shop.get(page)
    trivet("ssh", LAB, "--", "php", "bin/magento", "cache:flush")
    time.sleep(90)
    assert [page for page in pages if shop.get(page).found != "HIT"] == []


def test_cache_commands_explain_and_purge(shop: Magento) -> None:
    def cache(verb: str, *words: str) -> str:
        return trivet("cache", verb, LAB, *words).stdout

    assert shop.tag in json.loads(cache("why", shop.path, "--json"))["tags"]
    assert "not cached: cache_uncached_paths has /checkout/" in cache("why", "/checkout/cart/")
    shop.keep()
    assert all(json.loads(cache("purge", shop.path, "--json"))["purged"].values())
    assert shop.get(shop.path).found == "MISS"
    assert sum(node["hits"] for node in json.loads(cache("status", "--json"))) > 0


def test_cached_pages_survive_the_loss_of_all_web_servers(shop: Magento) -> None:
    shop.keep()
    names = [node.name for node in shop.environment.nodes]
    with load(lambda number: shop.get(shop.path, number), customers=1):
        try:
            for name in names:
                on(name, "trivet-agent pause --owner test --expires 120 && systemctl stop nginx")
            trivet("cache", "purge", LAB, "--all")
            time.sleep(5)
            page = shop.get(shop.path)
            assert page.found == "STALE" and 'class="navigation"' in page.text
            assert shop.get("/checkout/cart/").status == 503
        finally:
            for name in names:
                on(name, "systemctl start nginx && trivet-agent resume --owner test")
    until(lambda: healthy(LAB))


def test_lost_node_fails_over_quickly_and_returns_without_stale_pages(shop: Magento) -> None:
    lost = shop.environment.nodes[2].name
    shop.keep()

    def answers(gateway: int) -> bool:
        try:
            return shop.get(shop.path, gateway).status == 200
        except OSError:
            return False

    began = time.monotonic()
    power_off(lost)
    try:
        until(lambda: all(map(answers, shop.each)), 60)
        print(f"every gateway address answers after {time.monotonic() - began:.1f} s")
        # The gateway address moves back under this load when the node returns.
        with load(lambda number: shop.get(shop.path, number), customers=1):
            print("seconds of an old page:", shop.save_and_read())
            shop.php("save", title := uuid.uuid4().hex)
            time.sleep(REPEAT_SECONDS[0] + 1)
            incus("start", lost)
            end = time.monotonic() + 600
            while not healthy(LAB):
                assert all(title in shop.get(shop.path, gateway).text for gateway in shop.each)
                assert time.monotonic() < end
                time.sleep(5)
    finally:
        if "STOPPED" in incus("list", lost, "--format=csv", "--columns=s"):
            incus("start", lost)
    shop.save_and_read()


@pytest.mark.parametrize("change", ["redeploy", "rollback", "node restart --all"])
def test_a_change_fails_no_request(shop: Magento, change: str) -> None:
    """Use the change's own probe: a deploy's probe waits as long as the hook may hold a request."""
    shop.keep()
    with ThreadPoolExecutor(1) as pool:
        changed = pool.submit(trivet, *change.split(), LAB, "--yes", "--probe", str(RATE), timeout=1800)
        old = []
        # Saves are made on the first node, which a restart takes away.
        while "--all" not in change and not changed.done():
            old.append(shop.save_and_read())
    print(changed.result().stdout[-500:])
    print("seconds of an old page:", [*old, shop.save_and_read()])
