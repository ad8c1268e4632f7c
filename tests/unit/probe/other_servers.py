# SPDX-License-Identifier: GPL-3.0-or-later
"""Fake servers on real sockets: the Magento calls that the probe makes, and a site of plain pages.

The Magento fake follows the routes, statuses and fields of Magento 2.4's webapi.xml and GraphQL schema.
"""

from __future__ import annotations

import json

from tests.unit.probe.shop_server import Reply, Request, ShopServer, json_reply

PRODUCTS = {"MUG-1": "Red mug", "MUG-2": "Tom & Jerry mug", "POT-1": "Tea pot"}
TOKEN = "s3cret"


def page(text: str) -> Reply:
    return Reply(200, f"<html><body>{text}</body></html>".encode(), {"Content-Type": "text/html; charset=UTF-8"})


class MagentoServer(ShopServer):
    """Serves REST guest carts, a GraphQL catalogue and pages. Configured through attributes, like `ShopServer`."""

    def __init__(self) -> None:
        super().__init__()
        self.lose_carts = False
        self.keep_closed = True
        self.string_numbers = False
        self.carts: dict[str, dict[str, object]] = {}

    def _answer(self, request: Request) -> Reply:
        match request.method, request.path.strip("/").split("/"):
            case "GET", [""]:
                return page("Home")
            case "GET", ["graphql"]:
                return self._graphql(request)
            case "GET", ["customer", "account", "login"]:
                return page('<input name="login[username]">')
            case "GET", ["catalogsearch", "result"]:
                return page(request.query["q"].replace("&", "&amp;"))
            case "GET", ["gear.html"]:
                return page("Gear")
            case "GET", [name] if name.removesuffix(".html").upper() in PRODUCTS:
                return page(PRODUCTS[name.removesuffix(".html").upper()].replace("&", "&amp;"))
            case method, ["rest", "V1", *rest]:
                return self._rest(method, rest, request)
        return Reply(404, b"<html>no such page</html>", {"Content-Type": "text/html"})

    def _graphql(self, request: Request) -> Reply:
        assert "CustomizableProductInterface" in request.query["query"]
        common = {"url_suffix": ".html", "stock_status": "IN_STOCK", "options": None}
        items = [
            {"__typename": "SimpleProduct", "sku": sku, "name": name, "url_key": sku.lower(), **common}
            for sku, name in PRODUCTS.items()
        ]
        items += [
            {**items[0], "sku": "SHIRT", "__typename": "ConfigurableProduct"},
            {**items[0], "sku": "GONE", "stock_status": "OUT_OF_STOCK"},
            {**items[0], "sku": "ENGRAVED", "options": [{"required": True}]},
        ]
        children = [{"url_path": "gear", "url_suffix": ".html"}, {"url_path": None, "url_suffix": ".html"}]
        countries = [
            {"id": "DE", "available_regions": None},
            {"id": "US", "available_regions": [{"id": 1, "code": "AL", "name": "Alabama"},
                                               {"id": 169, "code": "TX", "name": "Texas"}]},
        ]  # fmt: skip
        data = {"products": {"items": items}, "categoryList": [{"children": children}], "countries": countries}
        return json_reply({"data": data})

    def _rest(self, method: str, path: list[str], request: Request) -> Reply:
        match method, path:
            case "GET", ["search"]:
                assert request.query["searchCriteria[requestName]"] == "quick_search_container"
                return json_reply({"items": [{"id": 1}], "total_count": 1})
            case "GET", ["products", sku]:
                return json_reply({"sku": sku}) if self._is_authorized(request) else _unauthorized()
            case "GET", ["orders"]:
                return self._list_orders(request) if self._is_authorized(request) else _unauthorized()
            case "POST", ["guest-carts"]:
                cart = f"{len(self.carts):032x}"
                self.carts[cart] = {"id": len(self.carts), "is_active": True, "items": []}
                return json_reply(cart)
            case _, ["guest-carts", cart, *verb]:
                if self.lose_carts or cart not in self.carts:
                    return _no_cart()
                return self._cart(method, cart, verb, request)
        return json_reply({"message": "Request does not match any route."}, 404)

    def _cart(self, method: str, name: str, verb: list[str], request: Request) -> Reply:
        cart = self.carts[name]
        body = json.loads(request.body) if request.body else {}
        match method, verb:
            case "GET", []:
                return json_reply(cart)
            case "POST", ["items"] if cart["is_active"]:
                cart["items"].append({"sku": body["cartItem"]["sku"], "qty": body["cartItem"]["qty"]})
                return json_reply({**body["cartItem"], "item_id": 1})
            case "POST", ["estimate-shipping-methods"] if cart["items"]:
                assert body["address"]["region_id"] == 169
                busy = {"carrier_code": "ups", "method_code": "x", "available": False}
                return json_reply([busy, {"carrier_code": "flatrate", "method_code": "flatrate", "available": True}])
            case "POST", ["shipping-information"] if cart["items"]:
                assert body["addressInformation"]["shipping_carrier_code"] == "flatrate"
                cart["shipped"] = True
                return json_reply({"payment_methods": [{"code": "card"}, {"code": "checkmo"}], "totals": {}})
            case "POST", ["payment-information"] if cart.get("shipped"):
                assert body["paymentMethod"] == {"method": "checkmo"}
                assert body["email"] == body["billingAddress"]["email"]
                return self._place(cart, body["email"])
        return json_reply({"message": "The shipping address is missing. Set the address and try again."}, 400)

    def _place(self, cart: dict[str, object], email: str) -> Reply:
        number = self._next_number
        for copy in range(self.keep_orders(number)):
            self.orders.append((number + copy, email))
        if self.keep_closed and self.keep_orders(number):
            cart |= {"is_active": False, "reserved_order_id": f"{1 if self.same_number else number:09}"}
        self._next_number += 3
        return json_reply(str(number) if self.string_numbers else number)

    def _list_orders(self, request: Request) -> Reply:
        query = request.query
        pattern = query["searchCriteria[filter_groups][0][filters][0][value]"].replace("%", "")
        found = [(number, email) for number, email in sorted(self.orders) if email.startswith(pattern)]
        size, number = int(query["searchCriteria[pageSize]"]), int(query["searchCriteria[currentPage]"])
        rows = [{"entity_id": n, "customer_email": email} for n, email in found[(number - 1) * size : number * size]]
        return json_reply({"items": rows, "total_count": len(found)})

    @staticmethod
    def _is_authorized(request: Request) -> bool:
        return request.headers.get("authorization") == f"Bearer {TOKEN}"


def _unauthorized() -> Reply:
    return json_reply({"message": "The consumer isn't authorized to access %resources."}, 401)


def _no_cart() -> Reply:
    message = "No such entity with %fieldName = %fieldValue"
    return json_reply({"message": message, "parameters": {"fieldName": "cartId", "fieldValue": None}}, 404)


class SiteServer(ShopServer):
    """Serves pages by path, including any robots.txt and sitemaps that a test adds."""

    def __init__(self) -> None:
        super().__init__()
        self.pages: dict[str, Reply] = {}
        self.files: dict[str, bytes] = {}

    def link(self, *targets: str) -> None:
        """Add a home page that links to the targets, and a page without links for each."""
        self.pages["/"] = page("".join(f'<a href="{target}">x</a>' for target in targets))
        for target in targets:
            if target.startswith("/"):
                self.pages.setdefault(target.partition("#")[0], page(target))

    def _answer(self, request: Request) -> Reply:
        target = request.path + ("?" + "&".join(f"{k}={v}" for k, v in request.query.items()) if request.query else "")
        if target in self.files:
            return Reply(200, self.files[target], {"Content-Type": "text/plain"})
        return self.pages.get(target, Reply(404, b"<html>none</html>", {"Content-Type": "text/html"}))
