# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``routes.yaml`` keeps (``cache``), puts together (``ssi``) and leads to further applications, for nginx.

A host with such a route gets a server of its own, which stands before that of the application and asks it as a proxy
would: only so has each route its own settings, and an included part an address of its own. Rules [Platform.sh,
define-routes/cache.md and ssi.md; Adobe's guide, routes/caching.md]: only GET and HEAD, ``Cache-Control`` before
``default_ttl``, never an answer with ``Set-Cookie``.

The role ``nginx`` writes the zone ``trivet`` and these variables:

- ``$trivet_keeps``: the zone; ``off`` for what did not come through HAProxy (health checks and warm-ups must reach the
  application), for other methods, and for who logs in by a header.
- ``$trivet_kept``: what became of the request.
- ``$trivet_not_asked``: set when the application was not asked, and so has written no line into the log.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence

from trivet.node.specs.web import HEADER_BUFFER_KIB
from trivet.release.project.routes import Cache, Route
from trivet.release.runtime.directives import block, literal, word
from trivet.release.runtime.routes import parts

UPSTREAM = "trivet_"
"""Begins the names of the applications' own servers, as the agent writes them for nginx."""
FIRST_ADDRESS = 2
"""Of 127.0.0.0/8: the first is where a node's applications find its services."""
PASSED = (
    "proxy_http_version 1.1;",
    "proxy_set_header Host $http_host;",
    'proxy_set_header Connection "";',
    "# Kept answers and those with parts are put together here, and compressed after that.",
    'proxy_set_header Accept-Encoding "";',
    "proxy_redirect off;",
    "proxy_buffers 16 16k;",
    f"proxy_buffer_size {HEADER_BUFFER_KIB.default}k;",
    "proxy_next_upstream off;",
    "# How large a request may be and how long it may take is for the application's server to say.",
    "client_max_body_size 0;",
    "proxy_read_timeout 1d;",
    "proxy_send_timeout 1d;",
    "access_log /var/log/nginx/access.log trivet buffer=32k flush=5s if=$trivet_not_asked;",
)
_SIMPLE = re.compile(r"(?!.*[*+?]\+)\^?(?:[^\\^$|(){}]|\((?:\?:)?[^\\^$(){}?]*\))*\$?")
"""Expressions for a cookie's name that can be looked for within the whole header."""


def addresses(applications: Iterable[str]) -> dict[str, str]:
    """Where nginx of a node answers for each application alone, for that node alone."""
    return {name: f"127.0.0.{number}" for number, name in enumerate(applications, FIRST_ADDRESS)}


def sites(routes: Iterable[Route], applications: Sequence[str], release: str) -> Mapping[str, str]:
    """The directives of each host with a cache, with parts or with a further application, for a ``server`` block.

    Args:
        routes: with the environment's domains in them.
        applications: names of those that are served. The first answers where no route says otherwise.
        release: an answer is only kept for the release that gave it.

    Raises:
        InputError: a value cannot be written for nginx.
    """
    hosts: dict[str, dict[str, Route]] = {}
    for route in routes:
        if route.type == "upstream":
            scheme, host, path = parts(route.url)
            below = hosts.setdefault(host, {})
            if scheme == "https" or path not in below:
                below[path] = route
    return {
        host: _site(below, applications, release)
        for host, below in hosts.items()
        if any(route.cache or route.includes or route.upstream in applications[1:] for route in below.values())
    }


def _site(below: Mapping[str, Route], applications: Sequence[str], release: str) -> str:
    head: list[str] = []
    locations: list[str] = []
    for number, path in enumerate(sorted(below, key=len, reverse=True)):
        route = below[path]
        lines = ["ssi on;"] if route.includes else []
        if route.cache is not None:
            head += _choice(route.cache, number)
            lines += _kept(route.cache, number, release)
        prefix = rf"^{re.escape(path.rstrip('/'))}(?:/|\z)"
        name = route.upstream if route.upstream in applications else applications[0]
        locations += block(f"location ~ {word(prefix)}", [*lines, f"proxy_pass http://{UPSTREAM}{name};"])
    if "/" not in below:
        locations += block("location /", [f"proxy_pass http://{UPSTREAM}{applications[0]};"])
    return "\n".join([*PASSED, *head, *locations, ""])


def _choice(cache: Cache, number: int) -> list[str]:
    """Whether a request may get a kept answer, and by which cookies."""
    zone, cookies = f"$trivet_zone_{number}", f"$trivet_cookies_{number}"
    lines = [f"set {zone} $trivet_keeps;", f'set {cookies} "";']
    if "*" in cache.cookies:
        return [*lines, f"if ($http_cookie) {{ set {zone} off; }}"]
    for name in cache.cookies:
        if len(name) > 2 and name.startswith("/") and name.endswith("/"):
            # One expression may fit several cookies. So all of them count: that keeps too many answers, never too few.
            lines.append(f"if ($http_cookie ~ {word(_in_header(name[1:-1]))}) {{ set {cookies} $http_cookie; }}")
    for name in cache.cookies:
        if not name.startswith("/"):
            test = rf"(?:^|;)\s*{re.escape(name)}=([^;]*)"
            lines.append(f'if ($http_cookie ~ {word(test)}) {{ set {cookies} "{cookies};$1"; }}')
    return lines


def _in_header(expression: str) -> str:
    """The expression for a cookie's name as one for the header. It may fit too much, never too little."""
    if not _SIMPLE.fullmatch(expression):
        return "."
    start = r"(?:^|;)\s*" if expression.startswith("^") else ""
    end = "=" if expression.endswith("$") else ""
    return f"{start}{expression.removeprefix('^').removesuffix('$')}{end}"


def _kept(cache: Cache, number: int, release: str) -> list[str]:
    names: Sequence[str] = [name.lower().replace("-", "_") for name in cache.headers]
    key = "|".join(
        [
            release,
            "$http_x_forwarded_proto://$http_host$request_uri",
            # An included part has an address of its own, and the page's `$request_uri`.
            "$uri",
            *(f"$http_{name}" for name in names),
            f"$trivet_cookies_{number}",
        ]
    )
    return [
        f"proxy_cache $trivet_zone_{number};",
        f"proxy_cache_key {word(key)};",
        *([f"proxy_cache_valid {cache.default_ttl_seconds}s;"] if cache.default_ttl_seconds else []),
        "proxy_cache_revalidate on;",
        f"add_header {literal('X-Cache')} $trivet_kept always;",
    ]
