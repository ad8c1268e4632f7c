# SPDX-License-Identifier: GPL-3.0-or-later
"""The workload for Magento 2: catalogue pages, search, the login page, and guest carts and orders through REST.

An order takes five calls: create a cart, add an item, list shipping methods, set the address, and pay. Payment is by
`checkmo`, or else the first method offered. The order's email address contains the cart ID.

Without a token, orders are verified through their carts: Magento closes a cart and gives it the order's increment ID
only after committing the order. With an integration token in `TRIVET_PROBE_TOKEN`, the orders are queried directly,
which also reveals duplicates.
"""

from __future__ import annotations

import asyncio
import html
import json
import os
import random
import re
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any
from urllib.parse import quote, urlencode

from trivet.probe.failures import FailureKind, RequestFailed, bad_body
from trivet.probe.http import Endpoint, Response, get_once
from trivet.probe.report import WorkloadInfo
from trivet.probe.responses import HTML, JSON_ONLY, check_ok, excerpt, read_json, read_text
from trivet.probe.workload import (
    Discovery,
    Exchange,
    Journey,
    Ledger,
    ListedOrder,
    OrderCallback,
    Session,
    Workload,
    find_first,
)

TOKEN_VARIABLE = "TRIVET_PROBE_TOKEN"

JSON_REQUEST = {**JSON_ONLY, "Content-Type": "application/json"}
MAXIMUM_PRODUCTS = 20
MAXIMUM_CATEGORIES = 10
ABANDONED_ITEMS = 3
ORDERS_PER_PAGE = 100
MAX_CONCURRENT_QUERIES = 4
"""Limits the cart queries to one node during verification."""
PAGE_SECONDS = 10.0
PREFERRED_PAYMENT = "checkmo"
DOMAIN = "example.com"
HINT = (
    "The magento workload needs Magento 2 with GraphQL and a simple product in stock. "
    "For any other site, use `--workload pages`, which sends only GET requests."
)
CATALOGUE_QUERY = (
    '{products(filter:{price:{from:"0.01"}},pageSize:100){items{__typename sku name url_key url_suffix stock_status'
    " ...on CustomizableProductInterface{options{required}}}}"
    "categoryList{children{url_path url_suffix}}"
    "countries{id available_regions{id code name}}}"
)
ADDRESS: dict[str, Any] = {
    "firstname": "Trivet",
    "lastname": "Probe",
    "street": ["1 Test Street"],
    "city": "Austin",
    "postcode": "78701",
    "telephone": "5125550100",
}
PREFERRED_COUNTRY, PREFERRED_REGION = "US", "TX"


@dataclass(frozen=True, slots=True)
class Product:
    """A simple product that is in stock. `page` is the path of its product page."""

    sku: str
    name: str
    page: str


@dataclass(frozen=True, slots=True)
class Catalogue:
    """The shop's products and categories at the start of the run, and an address that it ships to."""

    products: tuple[Product, ...]
    categories: tuple[str, ...]
    address: dict[str, Any]


class GuestSession(Session):
    """A guest's cart ID and progress through the checkout."""

    def __init__(self) -> None:
        super().__init__()
        self.cart: str | None = None
        self.items = 0
        self.shipping: tuple[str, str] | None = None
        """Carrier and method."""
        self.payment: str | None = None
        self.abandoned: GuestSession | None = None
        """A second cart that is filled but never ordered."""

    @property
    def steps(self) -> int:
        return sum(map(bool, (self.cart, self.items, self.shipping, self.payment)))

    @property
    def ready(self) -> bool:
        """Whether only the last call, which places the order, remains."""
        return self.payment is not None

    def reset(self) -> None:
        super().reset()
        self.cart, self.items, self.shipping, self.payment = None, 0, None, None


class Shop:
    """Builds the requests for all clients of a run. `token` is an integration token for restricted endpoints."""

    def __init__(self, catalogue: Catalogue, seed: int, token: str | None) -> None:
        self.ledger = Ledger()
        self._catalogue = catalogue
        self._random = random.Random(seed)
        self._run = uuid.uuid4().hex[:8]
        self._authorized = {**JSON_ONLY, "Authorization": f"Bearer {token}"} if token else None

    @property
    def targets(self) -> int:
        return len(self._catalogue.products)

    def new_session(self) -> GuestSession:
        return GuestSession()

    def exchange(self, operation: str, session: Session, note_order: OrderCallback) -> Exchange:
        """Build a request for an operation, falling back to a product page if the operation is unavailable."""
        assert isinstance(session, GuestSession)
        match operation:
            case "home":
                return _page("home", "/", "</html>")
            case "login":
                return _page("login", "/customer/account/login/", "login[username]")
            case "category" if self._catalogue.categories:
                return _page("category", self._random.choice(self._catalogue.categories), "</html>")
            case "search":
                return self._search()
            case "search-rest":
                return self._search_rest()
            case "product-rest" if self._authorized:
                return self._product_rest(self._authorized)
            case "order":
                return self._order(session, note_order)
            case "cart":
                return self._cart_step(session)
            case "abandoned-cart":
                return self._abandoned_cart_step(session)
            case _:
                product = self._random.choice(self._catalogue.products)
                return _page("product", product.page, product.name)

    async def list_orders(self, endpoint: Endpoint) -> list[ListedOrder]:
        if self._authorized:
            return await self._list_with_token(endpoint, self._authorized)
        return await self._closed_carts(endpoint)

    def _search(self) -> Exchange:
        product = self._random.choice(self._catalogue.products)
        target = f"/catalogsearch/result/?{urlencode({'q': product.name})}"

        def accept(response: Response) -> None:
            # Magento redirects for an exact match on one product, and for search terms with a configured redirect.
            is_redirect = response.status in (301, 302) and response.headers.get("location")
            if not is_redirect and not _contains(response, product.name):
                raise bad_body(f"a search for {product.name!r} did not find it")

        return Exchange("search", "GET", target, accept, HTML)

    def _search_rest(self) -> Exchange:
        product = self._random.choice(self._catalogue.products)

        def accept(response: Response) -> None:
            items = read_json(response, dict).get("items")
            if not isinstance(items, list) or not items:
                raise bad_body(f"a REST search for {product.name!r} found nothing")

        criteria = {
            "searchCriteria[requestName]": "quick_search_container",
            "searchCriteria[filter_groups][0][filters][0][field]": "search_term",
            "searchCriteria[filter_groups][0][filters][0][value]": product.name,
        }
        return Exchange("search-rest", "GET", f"/rest/V1/search?{urlencode(criteria)}", accept, JSON_ONLY)

    def _product_rest(self, headers: dict[str, str]) -> Exchange:
        sku = self._random.choice(self._catalogue.products).sku

        def accept(response: Response) -> None:
            if (actual := read_json(response, dict).get("sku")) != sku:
                raise bad_body(f"requested product {sku}, got {actual}")

        return Exchange("product-rest", "GET", f"/rest/V1/products/{quote(sku, safe='')}", accept, headers)

    def _cart_step(self, session: GuestSession) -> Exchange:
        """Build the next of the four calls before the order. A guest that is ready reads the cart instead."""
        if session.cart is None:
            return _create_cart(session)
        if not session.items:
            return self._add_item(session)
        if session.shipping is None:
            return self._estimate_shipping(session)
        if session.payment is None:
            return self._set_shipping(session)
        return _read_cart(session)

    def _abandoned_cart_step(self, session: GuestSession) -> Exchange:
        if session.abandoned is None or session.abandoned.items == ABANDONED_ITEMS:
            session.abandoned = GuestSession()
        return self._add_item(session.abandoned) if session.abandoned.cart else _create_cart(session.abandoned)

    def _add_item(self, session: GuestSession) -> Exchange:
        product = self._random.choice(self._catalogue.products)
        item = {"cartItem": {"quote_id": session.cart, "sku": product.sku, "qty": 1}}

        def accept(response: Response) -> None:
            if (actual := read_json(response, dict).get("sku")) != product.sku:
                raise bad_body(f"added {product.sku} to the cart, got {actual}")
            session.items += 1

        return _cart_call(session, "cart-item", "items", item, accept)

    def _estimate_shipping(self, session: GuestSession) -> Exchange:
        def accept(response: Response) -> None:
            for method in read_json(response, list):
                if isinstance(method, dict) and method.get("available", True):
                    session.shipping = str(method.get("carrier_code")), str(method.get("method_code"))
                    return
            raise bad_body(f"no shipping method in {excerpt(response)}")

        body = {"address": self._catalogue.address}
        return _cart_call(session, "shipping-methods", "estimate-shipping-methods", body, accept)

    def _set_shipping(self, session: GuestSession) -> Exchange:
        assert session.cart is not None and session.shipping is not None
        carrier, method = session.shipping
        address = {**self._catalogue.address, "email": self._email(session.cart)}
        information = {
            "shipping_address": address,
            "billing_address": address,
            "shipping_carrier_code": carrier,
            "shipping_method_code": method,
        }

        def accept(response: Response) -> None:
            methods = read_json(response, dict).get("payment_methods")
            codes = [str(item.get("code")) for item in methods or () if isinstance(item, dict)]
            if not codes:
                raise bad_body(f"no payment method in {excerpt(response)}")
            session.payment = PREFERRED_PAYMENT if PREFERRED_PAYMENT in codes else codes[0]

        return _cart_call(session, "shipping", "shipping-information", {"addressInformation": information}, accept)

    def _order(self, session: GuestSession, note_order: OrderCallback) -> Exchange:
        assert session.cart is not None
        cart, email = session.cart, self._email(session.cart)
        body = {
            "email": email,
            "paymentMethod": {"method": session.payment},
            "billingAddress": {**self._catalogue.address, "email": email},
        }

        def accept(response: Response) -> None:
            number = _order_number(response)
            if number in self.ledger.acknowledged:
                raise RequestFailed(FailureKind.ORDER_DUPLICATE, f"order {number} was returned to two clients")
            session.reset()
            note_order(number, cart)

        def failed() -> None:
            self.ledger.unacknowledged.add(cart)

        return _cart_call(session, "order", "payment-information", body, accept, failed)

    def _email(self, cart: str) -> str:
        return f"probe-{self._run}-{cart}@{DOMAIN}"

    async def _closed_carts(self, endpoint: Endpoint) -> list[ListedOrder]:
        """List the acknowledged orders that have a closed cart on a node."""
        slots = asyncio.Semaphore(MAX_CONCURRENT_QUERIES)
        orders = list(self.ledger.acknowledged.values())

        async def increment(cart: str) -> str | None:
            async with slots:
                return await _increment_id(endpoint, cart)

        increments = await asyncio.gather(*(increment(order.key) for order in orders))
        first_order: dict[str, int] = {}
        result = []
        for order, increment_id in zip(orders, increments, strict=True):
            if increment_id is None:
                continue
            result.append(ListedOrder(order.number, order.key))
            # Two carts with the same increment ID mean that two clients share one order.
            other = first_order.setdefault(increment_id, order.number)
            if other != order.number:
                result.append(ListedOrder(other, order.key))
        return result

    async def _list_with_token(self, endpoint: Endpoint, headers: dict[str, str]) -> list[ListedOrder]:
        prefix, suffix = self._email("").partition("@")[0], f"@{DOMAIN}"
        orders: list[ListedOrder] = []
        page = 1
        while True:
            body = read_json(await _get(endpoint, _orders_target(prefix, page), headers), dict)
            rows = body.get("items") or []
            if not all(isinstance(row, dict) and str(row.get("entity_id", "")).isdigit() for row in rows):
                raise bad_body(f"invalid order list: {str(body)[:120]!r}")
            for row in rows:
                email = str(row.get("customer_email", ""))
                if email.startswith(prefix) and email.endswith(suffix):
                    orders.append(ListedOrder(int(row["entity_id"]), email[len(prefix) : -len(suffix)]))
            if page * ORDERS_PER_PAGE >= int(body.get("total_count", 0)):
                return orders
            page += 1


async def discover(discovery: Discovery) -> Shop:
    """Discover the shop's in-stock simple products through GraphQL."""
    catalogue = await find_first(discovery, _fetch_catalogue, HINT)
    return Shop(catalogue, discovery.seed, os.environ.get(TOKEN_VARIABLE))


async def _fetch_catalogue(endpoint: Endpoint) -> Catalogue:
    body = read_json(await _get(endpoint, f"/graphql?{urlencode({'query': CATALOGUE_QUERY})}", JSON_REQUEST), dict)
    try:
        data = body["data"]
        rows = [row for row in data["products"]["items"] if _is_orderable(row)]
        products = [Product(str(row["sku"]), str(row["name"]), _path(row["url_key"], row)) for row in rows]
        branches = [branch for root in data["categoryList"] or () for branch in root["children"] or ()]
        categories = [_path(branch["url_path"], branch) for branch in branches if branch.get("url_path")]
        address = _address(data["countries"])
    except (KeyError, IndexError, TypeError):
        raise bad_body(f"invalid GraphQL catalogue response: {str(body)[:160]!r}") from None
    if not products:
        raise bad_body("the shop has no simple product in stock")
    return Catalogue(tuple(products[:MAXIMUM_PRODUCTS]), tuple(categories[:MAXIMUM_CATEGORIES]), address)


def _is_orderable(row: dict[str, Any]) -> bool:
    simple = row["__typename"] == "SimpleProduct" and row["stock_status"] == "IN_STOCK" and bool(row.get("url_key"))
    return simple and not any(option["required"] for option in row.get("options") or ())


def _address(countries: list[dict[str, Any]]) -> dict[str, Any]:
    """Build an address in a country that the shop ships to. Region IDs differ between shops."""
    country = _preferred(countries, "id", PREFERRED_COUNTRY)
    address = {**ADDRESS, "country_id": str(country["id"])}
    if regions := country.get("available_regions"):
        region = _preferred(regions, "code", PREFERRED_REGION)
        address |= {"region_id": region["id"], "region_code": region["code"], "region": region["name"]}
    return address


def _preferred(rows: list[dict[str, Any]], key: str, value: str) -> dict[str, Any]:
    return next((row for row in rows if row[key] == value), rows[0])


def _path(key: str, row: dict[str, Any]) -> str:
    return f"/{quote(str(key))}{row.get('url_suffix') or ''}"


def _page(kind: str, target: str, marker: str) -> Exchange:
    def accept(response: Response) -> None:
        if not _contains(response, marker):
            raise bad_body(f"{target} does not contain {marker!r}")

    return Exchange(kind, "GET", target, accept, HTML)


def _contains(response: Response, marker: str) -> bool:
    """Return whether a page contains `marker`, HTML-escaped or not."""
    text = read_text(response)
    return marker in text or marker in html.unescape(text)


def _create_cart(session: GuestSession) -> Exchange:
    def accept(response: Response) -> None:
        session.cart = read_json(response, str)

    return Exchange("cart-create", "POST", "/rest/V1/guest-carts", accept, JSON_REQUEST, b"{}")


def _read_cart(session: GuestSession) -> Exchange:
    def accept(response: Response) -> None:
        _check_cart_exists(response, session)
        if not read_json(response, dict).get("items"):
            raise RequestFailed(
                FailureKind.SESSION_LOST, f"cart {session.cart} is empty although an item was acknowledged"
            )

    target = f"/rest/V1/guest-carts/{session.cart}"
    return Exchange("cart-read", "GET", target, accept, JSON_ONLY, failed=session.reset)


def _cart_call(
    session: GuestSession,
    kind: str,
    resource: str,
    body: dict[str, Any],
    accept: Callable[[Response], None],
    failed: Callable[[], None] = lambda: None,
) -> Exchange:
    """Build a guest cart call. A failure resets the session, because the cart's state is then unknown."""

    def on_response(response: Response) -> None:
        _check_cart_exists(response, session)
        accept(response)

    def on_failure() -> None:
        failed()
        session.reset()

    target = f"/rest/V1/guest-carts/{session.cart}/{resource}"
    return Exchange(kind, "POST", target, on_response, JSON_REQUEST, json.dumps(body).encode(), on_failure)


def _check_cart_exists(response: Response, session: GuestSession) -> None:
    if response.status == 404 and b"cartId" in response.body:
        raise RequestFailed(FailureKind.SESSION_LOST, f"the shop created cart {session.cart} but no longer finds it")


def _order_number(response: Response) -> int:
    """Parse the order's entity ID, which REST returns as a number or a string of digits."""
    if match := re.fullmatch(rb'\s*"?(\d{1,18})"?\s*', check_ok(response).body):
        return int(match[1])
    raise bad_body(f"no order number in {excerpt(response)}")


async def _increment_id(endpoint: Endpoint, cart: str) -> str | None:
    """Return the increment ID of the order that closed a cart, or None if the cart is open or missing."""
    response = await _get(endpoint, f"/rest/V1/guest-carts/{quote(cart, safe='')}", JSON_ONLY)
    if response.status == 404:
        return None
    body = read_json(response, dict)
    return None if body.get("is_active", True) else str(body.get("reserved_order_id") or "") or None


def _orders_target(prefix: str, page: int) -> str:
    criteria = {
        "searchCriteria[filter_groups][0][filters][0][field]": "customer_email",
        "searchCriteria[filter_groups][0][filters][0][value]": f"{prefix}%",
        "searchCriteria[filter_groups][0][filters][0][condition_type]": "like",
        "searchCriteria[sortOrders][0][field]": "entity_id",
        "searchCriteria[sortOrders][0][direction]": "ASC",
        "searchCriteria[pageSize]": ORDERS_PER_PAGE,
        "searchCriteria[currentPage]": page,
        "fields": "items[entity_id,customer_email],total_count",
    }
    return f"/rest/V1/orders?{urlencode(criteria)}"


async def _get(endpoint: Endpoint, target: str, headers: dict[str, str]) -> Response:
    try:
        async with asyncio.timeout(PAGE_SECONDS):
            return await get_once(endpoint, target, headers, PAGE_SECONDS)
    except TimeoutError:
        raise RequestFailed(FailureKind.TIMEOUT, f"no response within {PAGE_SECONDS:.0f} s") from None


TOOLKIT = MappingProxyType(
    {
        "home": 100.0,
        "category": 70.0,
        "search": 30.0,
        "product": 300.0,
        "login": 6.0,
        "abandoned-cart": 112.0,
        "cart": 32.0,
        "order": 8.0,
    }
)
"""The requests of 100 visits, in the proportions of Magento's performance toolkit: 30 browse, 30 search, 28 abandon a
cart, 8 order, and 4 use the wishlist or compare; 6 of them log in. Each visit loads the home page, one list and three
products, and a cart takes four calls."""

MAGENTO = Workload(
    described=WorkloadInfo(
        name="magento",
        mix="catalogue pages, search, the login page, guest carts and orders through REST",
        writes=("cart-create", "cart-item", "shipping", "order"),
        orders="orders",
    ),
    weights=MappingProxyType(
        {
            "home": 10.0,
            "category": 10.0,
            "product": 22.0,
            "product-rest": 5.0,
            "search": 8.0,
            "search-rest": 4.0,
            "login": 4.0,
            "cart": 30.0,
            "order": 7.0,
            "abandoned-cart": 0.0,
        }
    ),
    find=discover,
    journey=Journey(step="cart", goal="order"),
    mixes=MappingProxyType({"toolkit": TOOLKIT}),
)
