# SPDX-License-Identifier: GPL-3.0-or-later
"""The workload for the demo shop (`demo/store`): pages, search, session carts, orders and uploads."""

from __future__ import annotations

import asyncio
import random
import re
import uuid
from collections import deque
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from types import MappingProxyType
from urllib.parse import quote, unquote, urlencode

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

IDEMPOTENCY_HEADER = "Idempotency-Key"
"""Makes a request safe to resend, also for a proxy (draft-ietf-httpapi-idempotency-key-header)."""
FORM = {**JSON_ONLY, "Content-Type": "application/x-www-form-urlencoded"}
MAXIMUM_CART_LINES = 3
MEDIA_BYTES = 2048
MAX_TRACKED_UPLOADS = 64
MAXIMUM_PRODUCTS = 20
CLOCK_MARGIN = timedelta(seconds=60)
"""Allowed clock skew between nodes when orders are listed by time."""

PAGE_SECONDS = 10.0
"""Timeout for each page of a node's order list."""
HINT = "If the application is not the demo shop, use `--workload pages`, which sends only GET requests."

_RELEASE = re.compile(r"<!-- release: (\w+) -->")
"""Each template, and the process that rendered the page, writes its release in this comment."""
_PRODUCT_LINK = re.compile(r"/product/([A-Za-z0-9._~%-]+)")


class CartSession(Session):
    """A client's cookies and the cart contents that it expects."""

    def __init__(self) -> None:
        super().__init__()
        self.lines: dict[str, int] = {}
        """Acknowledged: these must be in the cart."""
        self.uncertain: dict[str, int] = {}
        """Sent but not acknowledged: these may be in the cart."""
        self.unread = False

    @property
    def ready(self) -> bool:
        """Whether the cart has items and has been read back since the last write."""
        return bool(self.lines) and not self.unread

    @property
    def must_read(self) -> bool:
        """Whether the next cart request must be a read."""
        # An unacknowledged write may still be running, and would race with another write.
        return self.unread or bool(self.uncertain) or len(self.lines) >= MAXIMUM_CART_LINES

    def reset(self) -> None:
        super().reset()
        self.lines, self.uncertain, self.unread = {}, {}, False


@dataclass(frozen=True, slots=True)
class Catalogue:
    """Product names by SKU at the start of the run. `time` is the shop's clock then, minus CLOCK_MARGIN."""

    products: dict[str, str]
    time: datetime


class Shop:
    """Builds the requests for all clients of a run."""

    def __init__(self, catalogue: Catalogue, seed: int) -> None:
        self.ledger = Ledger()
        self._since = catalogue.time
        self._products = tuple(catalogue.products.items())
        self._skus = tuple(catalogue.products)
        self._random = random.Random(seed)
        self._run = uuid.uuid4().hex[:12]
        self._media: deque[tuple[str, bytes]] = deque(maxlen=MAX_TRACKED_UPLOADS)
        self._media_count = 0

    @property
    def targets(self) -> int:
        return len(self._products)

    def new_session(self) -> CartSession:
        return CartSession()

    def exchange(self, operation: str, session: Session, note_order: OrderCallback) -> Exchange:
        """Build a request for an operation. A media read becomes an upload until a file has been uploaded."""
        assert isinstance(session, CartSession)
        match operation:
            case "home":
                return Exchange("home", "GET", "/", _check_home, HTML)
            case "product":
                return self._product()
            case "search":
                return self._search()
            case "media-read" if self._media:
                return _media_read(*self._random.choice(self._media))
            case "media-read" | "media-write":
                return self._media_write()
            case "order":
                return self._order(session, note_order)
            case _:
                return _cart_read(session) if session.must_read else self._cart_write(session)

    async def list_orders(self, endpoint: Endpoint) -> list[ListedOrder]:
        """List the orders in the node's own database that were created since the run started."""
        orders: list[ListedOrder] = []
        while True:
            after = orders[-1].number if orders else 0
            query = {"since": self._since.astimezone(UTC).isoformat(), "after": after, "node": "local"}
            try:
                async with asyncio.timeout(PAGE_SECONDS):
                    response = await get_once(endpoint, f"/orders?{urlencode(query)}", JSON_ONLY, PAGE_SECONDS)
            except TimeoutError:
                raise RequestFailed(
                    FailureKind.TIMEOUT, f"listing orders timed out after {PAGE_SECONDS:.0f} s"
                ) from None
            page = _parse_order_page(response)
            if not page:
                return orders
            if page[0].number <= after:
                raise bad_body(f"the order list does not advance past order {after}")
            orders += page

    def _product(self) -> Exchange:
        sku = self._random.choice(self._skus)

        def accept(response: Response) -> None:
            if (actual := read_json(response, dict).get("sku")) != sku:
                raise bad_body(f"requested product {sku}, got {actual}")

        return Exchange("product", "GET", f"/product/{quote(sku, safe='')}", accept, JSON_ONLY)

    def _search(self) -> Exchange:
        sku, name = self._random.choice(self._products)

        def accept(response: Response) -> None:
            products = read_json(response, dict).get("products")
            if not isinstance(products, list):
                raise bad_body("the search response has no product list")
            if not any(isinstance(product, dict) and product.get("sku") == sku for product in products):
                raise bad_body(f"a search for {name!r} did not find {sku}")

        return Exchange("search", "GET", f"/search?{urlencode({'q': name})}", accept, JSON_ONLY)

    def _media_write(self) -> Exchange:
        self._media_count += 1
        name = f"probe-{self._run}-{self._media_count}.bin"
        content = self._random.randbytes(MEDIA_BYTES)

        def accept(response: Response) -> None:
            read_json(response, dict)
            self._media.append((name, content))

        headers = {**JSON_ONLY, "Content-Type": "application/octet-stream", IDEMPOTENCY_HEADER: str(uuid.uuid4())}
        return Exchange("media-write", "POST", f"/media?name={name}", accept, headers, content)

    def _cart_write(self, session: CartSession) -> Exchange:
        unused = [sku for sku in self._skus if sku not in session.lines]
        if not unused:
            return _cart_read(session)
        sku, quantity = self._random.choice(unused), self._random.randint(1, 3)

        def accept(response: Response) -> None:
            actual = _cart_lines(response)
            session.lines[sku] = session.uncertain.pop(sku)
            session.unread = True
            _check_cart(session, actual)

        def failed() -> None:
            if not session.lines:
                session.reset()  # nothing was acknowledged, so nothing can be lost

        # Until the shop responds, the line may or may not be in the cart.
        session.uncertain[sku] = quantity
        body = urlencode({"sku": sku, "qty": quantity, "mode": "set"}).encode()
        headers = {**FORM, IDEMPOTENCY_HEADER: str(uuid.uuid4())}
        return Exchange("cart-write", "POST", "/cart", accept, headers, body, failed)

    def _order(self, session: CartSession, note_order: OrderCallback) -> Exchange:
        key = str(uuid.uuid4())
        lines = dict(session.lines)

        def accept(response: Response) -> None:
            if response.status == 409:
                raise RequestFailed(FailureKind.SESSION_LOST, f"checkout found no cart; expected {lines}")
            number = read_json(response, dict).get("order")
            if not isinstance(number, int) or isinstance(number, bool):
                raise bad_body(f"no order number in {excerpt(response)}")
            if number in self.ledger.acknowledged:
                raise RequestFailed(FailureKind.ORDER_DUPLICATE, f"order {number} was returned to two clients")
            session.reset()
            note_order(number, key)

        def failed() -> None:
            self.ledger.unacknowledged.add(key)
            session.reset()

        headers = {**FORM, IDEMPOTENCY_HEADER: key}
        return Exchange("order", "POST", "/checkout", accept, headers, failed=failed)


async def discover(discovery: Discovery) -> Shop:
    """Discover the shop's products from the links on its home page."""
    catalogue = await find_first(discovery, lambda endpoint: _fetch_catalogue(endpoint, discovery.timeout), HINT)
    return Shop(catalogue, discovery.seed)


async def _fetch_catalogue(endpoint: Endpoint, timeout: float) -> Catalogue:
    home = await get_once(endpoint, "/", HTML, timeout)
    links = dict.fromkeys(_PRODUCT_LINK.findall(read_text(home)))
    if not links:
        raise bad_body("the home page has no product links")
    products = {}
    for link in list(links)[:MAXIMUM_PRODUCTS]:
        product = read_json(await get_once(endpoint, f"/product/{link}", JSON_ONLY, timeout), dict)
        products[unquote(link)] = str(product.get("name", ""))
    try:
        time = parsedate_to_datetime(home.headers["date"])
    except (KeyError, ValueError):
        time = datetime.now(UTC)
    return Catalogue(products, time - CLOCK_MARGIN)


def _parse_order_page(response: Response) -> list[ListedOrder]:
    """Parse a page of orders, sorted by number. Raises RequestFailed."""
    rows = read_json(response, list)
    try:
        page = [ListedOrder(int(row["order"]), str(row["key"])) for row in rows]
    except (KeyError, TypeError, ValueError):
        raise bad_body(f"invalid order list: {excerpt(response)}") from None
    return sorted(page, key=lambda order: order.number)


def _media_read(name: str, content: bytes) -> Exchange:
    def accept(response: Response) -> None:
        if check_ok(response).body != content:
            size = len(response.body)
            raise bad_body(f"{name} differs from the uploaded file ({size} bytes)")

    return Exchange("media-read", "GET", f"/media/{name}", accept, headers={"Accept": "*/*"})


def _cart_read(session: CartSession) -> Exchange:
    def accept(response: Response) -> None:
        _check_cart(session, _cart_lines(response))
        session.unread = False

    return Exchange("cart-read", "GET", "/cart", accept, JSON_ONLY)


def _cart_lines(response: Response) -> dict[str, int]:
    cart = read_json(response, dict)
    try:
        return {str(item["sku"]): int(item["qty"]) for item in cart["items"]}
    except (KeyError, TypeError, ValueError):
        raise bad_body(f"invalid cart: {excerpt(response)}") from None


def _check_cart(session: CartSession, actual: dict[str, int]) -> None:
    """Check that the cart has every acknowledged line, and otherwise only lines from unacknowledged writes."""
    expected = dict(session.lines)
    if actual.items() - session.uncertain.items() != expected.items():
        # Start a new session, so that one loss counts as one failure.
        session.reset()
        raise RequestFailed(FailureKind.SESSION_LOST, f"the cart contains {actual}; expected {expected}")


def _check_home(response: Response) -> None:
    text = read_text(response)
    if not _PRODUCT_LINK.search(text):
        raise bad_body("the home page has no product links")
    if len(releases := sorted(set(_RELEASE.findall(text)))) > 1:
        raise bad_body(f"the home page mixes the releases {', '.join(releases)}")


DEMO = Workload(
    described=WorkloadInfo(
        name="demo",
        mix="pages, search, media, carts in sessions, orders",
        writes=("cart-write", "media-write", "order"),
        orders="orders",
    ),
    weights=MappingProxyType(
        {
            "home": 17.0,
            "product": 30.0,
            "search": 12.0,
            "media-read": 10.0,
            "media-write": 1.0,
            "cart": 20.0,
            "order": 10.0,
        }
    ),
    find=discover,
    journey=Journey(step="cart", goal="order"),
)
