# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the ``cache``, ``ssi`` and multi-application routes of ``routes.yaml`` for nginx.

A host with such a route gets its own server, which proxies to the application's server. This gives each route its own
settings and each SSI fragment its own URL. Caching rules (Platform.sh, define-routes/cache.md and ssi.md; Adobe's
guide, routes/caching.md): only GET and HEAD, ``Cache-Control`` overrides ``default_ttl``, and responses with
``Set-Cookie`` are never cached.

The ``nginx`` role defines the cache zone ``trivet`` and these variables:

- ``$trivet_keeps``: the zone, or ``off`` for requests that bypassed HAProxy (health checks and warm-ups must reach the
  application), use another method or authenticate with a header.
- ``$trivet_kept``: the cache status of the request.
- ``$trivet_not_asked``: set if the request did not reach the application's server, which therefore did not log it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence

from trivet.node.specs.web import HEADER_BUFFER_KIB
from trivet.release.project.routes import Cache, Route
from trivet.release.runtime.directives import block, quoted, regex_location
from trivet.release.runtime.routes import split_url

UPSTREAM_PREFIX = "trivet_"
"""Prefix of the nginx upstream names that the agent writes for the applications."""
FIRST_ADDRESS = 2
"""First host number in 127.0.0.0/8; 127.0.0.1 is reserved for the services."""
PROXY_DIRECTIVES = (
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
    "access_log /var/log/nginx/access.log trivet buffer=32k flush=1s if=$trivet_not_asked;",
)
_SIMPLE = re.compile(r"(?!.*[*+?]\+)\^?(?:[^\\^$|(){}]|\((?:\?:)?[^\\^$(){}?]*\))*\$?")
"""Cookie name patterns that are simple enough to match against the whole ``Cookie`` header."""


def addresses(applications: Iterable[str]) -> dict[str, str]:
    """Assign each application the loopback address at which nginx serves only that application."""
    return {name: f"127.0.0.{number}" for number, name in enumerate(applications, FIRST_ADDRESS)}


def render_sites(routes: Iterable[Route], applications: Sequence[str], release: str) -> Mapping[str, str]:
    """Return ``server`` directives, by host, for each host that uses caching, SSI or a secondary application.

    Args:
        routes: Resolved routes.
        applications: Names of the deployed applications; the first is the default.
        release: Part of the cache key, so that releases never share cached responses.

    Raises:
        InputError: A value cannot be expressed in nginx syntax.
    """
    hosts: dict[str, dict[str, Route]] = {}
    for route in routes:
        if route.type == "upstream":
            scheme, host, path = split_url(route.url)
            by_path = hosts.setdefault(host, {})
            if scheme == "https" or path not in by_path:
                by_path[path] = route
    return {
        host: _render_site(by_path, applications, release)
        for host, by_path in hosts.items()
        if any(route.cache or route.includes or route.upstream in applications[1:] for route in by_path.values())
    }


def _render_site(by_path: Mapping[str, Route], applications: Sequence[str], release: str) -> str:
    head: list[str] = []
    locations: list[str] = []
    for number, path in enumerate(sorted(by_path, key=len, reverse=True)):
        route = by_path[path]
        lines = ["ssi on;"] if route.includes else []
        if route.cache is not None:
            head += _cookie_directives(route.cache, number)
            lines += _cache_directives(route.cache, number, release)
        prefix = rf"^{re.escape(path.rstrip('/'))}(?:/|\z)"
        name = route.upstream if route.upstream in applications else applications[0]
        locations += regex_location(prefix, [*lines, f"proxy_pass http://{UPSTREAM_PREFIX}{name};"])
    if "/" not in by_path:
        locations += block("location /", [f"proxy_pass http://{UPSTREAM_PREFIX}{applications[0]};"])
    return "\n".join([*PROXY_DIRECTIVES, *head, *locations, ""])


def _cookie_directives(cache: Cache, number: int) -> list[str]:
    """Return the directives that decide whether a request is cacheable and which cookies are in its key."""
    zone, cookies = f"$trivet_zone_{number}", f"$trivet_cookies_{number}"
    lines = [f"set {zone} $trivet_keeps;", f'set {cookies} "";']
    if "*" in cache.cookies:
        return [*lines, f"if ($http_cookie) {{ set {zone} off; }}"]
    for name in cache.cookies:
        if len(name) > 2 and name.startswith("/") and name.endswith("/"):
            # A pattern may match several cookies, so key on the whole header. That is safe but caches more variants.
            lines.append(f"if ($http_cookie ~ {quoted(_header_pattern(name[1:-1]))}) {{ set {cookies} $http_cookie; }}")
    for name in cache.cookies:
        if not name.startswith("/"):
            test = rf"(?:^|;)\s*{re.escape(name)}=([^;]*)"
            lines.append(f'if ($http_cookie ~ {quoted(test)}) {{ set {cookies} "{cookies};$1"; }}')
    return lines


def _header_pattern(expression: str) -> str:
    """Convert a cookie name pattern to one for the whole header. It may match too much, but never too little."""
    if not _SIMPLE.fullmatch(expression):
        return "."
    start = r"(?:^|;)\s*" if expression.startswith("^") else ""
    end = "=" if expression.endswith("$") else ""
    return f"{start}{expression.removeprefix('^').removesuffix('$')}{end}"


def _cache_directives(cache: Cache, number: int, release: str) -> list[str]:
    key = "|".join(
        [
            release,
            "$http_x_forwarded_proto://$http_host$request_uri",
            # An SSI fragment has its own `$uri` but the page's `$request_uri`.
            "$uri",
            *(f"$http_{name.lower().replace('-', '_')}" for name in cache.headers),
            f"$trivet_cookies_{number}",
        ]
    )
    return [
        f"proxy_cache $trivet_zone_{number};",
        f"proxy_cache_key {quoted(key)};",
        *([f"proxy_cache_valid {cache.default_ttl_seconds}s;"] if cache.default_ttl_seconds else []),
        "proxy_cache_revalidate on;",
        'add_header "X-Cache" $trivet_kept always;',
    ]
