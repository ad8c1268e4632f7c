# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate path patterns and texts into regular expressions that mean the same to HAProxy and to Python.

They are matched against a request's *route*: its method and decoded path in lower case, such as ``get/customer``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from urllib.parse import unquote_to_bytes

from trivet.node.services.guard.rule_set import FILTER, LOGIN, PAYMENT

SCRIPT = r"/index[.]php"
BASE = rf"(?>.*?{SCRIPT})?"
"""Laminas takes everything up to the script for the base of the URL."""
STORE_CODE = r"(?:/(?!media/|static/)[a-z][a-z0-9_]*)?"
REST = r"/rest/(?:[^/]+/)?(?:async/(?:bulk/)?)?v1"
"""Magento serves a REST route under every store code, and asynchronously."""
END = r"(?:[/\x23]|$)"
DOT_SEGMENT = r"/\.\.?(?:/|$)"
"""nginx resolves these, so they would lead around any pattern. No browser sends them."""

STATIC, UNLIMITED = "static", "none"
CLASSES = {
    PAYMENT: (
        *("POST /rest/V1/*carts/*/payment-information", "PUT /rest/V1/*carts/*/order"),
        *("POST /paypal/transparent/requestSecureToken", "POST /multishipping/checkout/overviewPost"),
    ),
    LOGIN: (
        *("POST /customer/account/loginPost", "POST /customer/ajax/login"),
        *("POST /customer/account/forgotPasswordPost", "POST /customer/account/resetPasswordPost"),
        *("POST /rest/V1/integration/*/token", "PUT /rest/V1/customers/password"),
    ),
    FILTER: ("GET /catalogsearch/result", "GET /catalogsearch/advanced/result"),
    # Many parameters are usual here, and do not mean layered navigation.
    UNLIMITED: tuple(
        f"GET /{name}"
        for name in ("rest", "soap", "graphql", "customer", "checkout", "paypal", "page_cache", "review", "mui")
    ),
}
ADMIN_TOKENS = ("* /rest/V1/integration/admin/token", "* /rest/V1/tfa")


def normalize(path: str) -> str:
    """Return a path as ``guard.cfg.j2`` normalizes it, with one character for each byte."""
    return re.sub(r"//+", "/", unquote_to_bytes(path).lower().decode("latin-1"))


def route_of(method: str, path: str) -> str:
    return method.lower() + normalize(path)


def routes_expression(routes: Iterable[str], *, exactly: bool = False) -> str:
    """Match the paths and everything below them. ``*`` stands for any text.

    Args:
        exactly: For exceptions: match no other spelling that could mean another page.
    """
    prefix = rf"(?!.*{DOT_SEGMENT})(?:{SCRIPT})?" if exactly else BASE + STORE_CODE
    return f"(?s)^(?:{'|'.join(_route_expression(route, prefix) for route in routes)})"


def _route_expression(route: str, prefix: str) -> str:
    method, pattern = route.split(" ", 1)
    methods = {"*": "[a-z]+", "GET": "(?:get|head)"}.get(method, method.lower())
    path = re.sub(f"^{SCRIPT}(?=/|$)", "", normalize(pattern)).rstrip("/")
    rest = re.match(rf"(?:{REST}|/v1)(?=/|$)", path)
    first, *others = map(_path_literal, path[rest.end() if rest else 0 :].split("*"))
    # Atomic groups keep the cost linear in the length of the path.
    wildcards = "".join(f"(?>.*?{part})" for part in others[:-1]) + "".join(f".*?{part}" for part in others[-1:])
    return f"{methods}{prefix}{REST if rest else ''}{first}{wildcards}{END}"


def _path_literal(text: str) -> str:
    """Magento's router treats an underscore and a backslash alike."""
    return _literal(text).replace(r"\x5f", r"[_\x5c]")


def text_expression(text: str) -> str:
    """Match a lower-case header that contains the text."""
    return _literal(text.encode().lower().decode("latin-1"))


def _literal(text: str) -> str:
    return re.sub(r"[^a-z0-9/]", lambda match: rf"\x{ord(match[0]):02x}", text)
