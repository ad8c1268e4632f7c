# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the redirects of ``routes.yaml`` for nginx, and list its hosts and upstreams for the proxy.

Rules (Platform.sh, define-routes/redirects.md; Adobe's guide, routes/redirects.md): the most specific host wins, then
the longest path. A whole-route redirect returns 301 and keeps the path and query. A path redirect returns 302 by
default, and keeps the query if it keeps the path.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import chain
from urllib.parse import quote

from trivet.release.project.check import Project
from trivet.release.project.patterns import convert_pattern, substitute_groups
from trivet.release.project.routes import URL, PathRedirect, Route, normalize_url, resolve_routes
from trivet.release.runtime.directives import block, literal, quoted


@dataclass(frozen=True)
class Upstream:
    """The application that serves a host and path prefix.

    Attributes:
        host: Host name, optionally starting with ``*.``.
        path: Path prefix, matched on whole segments.
    """

    host: str
    path: str
    application: str


def environment_routes(project: Project, domains: Sequence[str], environment: str) -> tuple[Route, ...]:
    """Return a project's routes with the environment's domains (primary first) filled in, unless they already are."""
    if not any("{" in route.url for route in project.routes):
        return project.routes
    return tuple(resolve_routes(project.routes, domains, environment))


def host_names(routes: Iterable[Route]) -> tuple[str, ...]:
    """Return the hosts that HAProxy must serve and a certificate must cover, wildcards last."""
    hosts = {host for _, host, _ in (split_url(route.url) for route in routes)}
    return tuple(sorted(hosts, key=lambda host: (host.startswith("*"), host)))


def upstreams(routes: Iterable[Route]) -> tuple[Upstream, ...]:
    """Return the upstreams in matching order; the first match applies."""
    unique = {Upstream(*split_url(route.url)[1:], route.upstream) for route in routes if route.type == "upstream"}
    return tuple(sorted(unique, key=lambda item: _order(item.host, item.path)))


def render_redirects(routes: Sequence[Route], domains: Sequence[str]) -> str:
    """Return the redirect directives of resolved routes, for a ``server`` block.

    Only requests with HAProxy's ``X-Forwarded-Proto`` header are redirected, so health checks and local requests reach
    the application.

    Args:
        domains: The first replaces ``{default}`` in redirect targets.

    Raises:
        InputError: A target cannot be expressed in nginx syntax.
    """
    ordered = sorted(routes, key=lambda route: _order(*split_url(route.url)[1:]))
    while ordered and ordered[-1].type != "redirect" and not ordered[-1].redirects:
        ordered.pop()
    if not ordered:
        return ""
    renderer = _Redirects(domains)
    lines = ['set $trivet_url "$http_x_forwarded_proto://$host$request_uri";']
    for route in ordered:
        lines += renderer.render_route(route)
    return "\n".join(chain(lines, *renderer.locations.values(), [""]))


class _Redirects:
    def __init__(self, domains: Sequence[str]) -> None:
        self._default = domains[0] if domains else "{default}"
        self.locations: dict[str, list[str]] = {}

    def render_route(self, route: Route) -> list[str]:
        scheme, host, path = split_url(route.url)
        start = f"{scheme}://" + re.escape(host).replace(r"\*", "[^/]+")
        prefix = re.escape(path.rstrip("/"))
        if route.type == "redirect":
            condition = rf"(?s)^{start}{prefix}(?<trivet_rest>(?:[/?].*)?)\z"
            return self._line(
                "$trivet_url", condition, f"{_without_trailing_slash(self._target(route.to))}$trivet_rest", 301, ""
            )
        exact = sorted(
            (item for item in route.redirects if not item.regexp), key=lambda item: (item.prefix, -len(item.path))
        )
        by_regexp = [item for item in route.redirects if item.regexp]
        lines = [line for item in (*exact, *by_regexp) for line in self._render_path(start, item)]
        # Stop less specific routes from matching. `break` would also skip the server's later `set` directives.
        route_pattern = rf"^{start}{prefix}(?:[/?]|\z)"
        return [*lines, f'if ($trivet_url ~ {quoted(route_pattern)}) {{ set $trivet_url ""; }}']

    def _render_path(self, start: str, item: PathRedirect) -> list[str]:
        to = self._target(item.to)
        if item.regexp:
            converted = convert_pattern(_percent_encode(item.path), numbered=True)
            # Match the raw path: a decoded one could inject line breaks into the response header.
            origin_pattern = quoted(f"^{start}(?<trivet_sent>[^?]*)")
            lines = [
                'set $trivet_path "";',
                f"if ($trivet_url ~ {origin_pattern}) {{ set $trivet_path $trivet_sent; }}",
            ]
            target = f"{substitute_groups(to, converted.variables)}$is_args$args"
            condition = rf"(?!\A\z)(?:{converted.text})"
            return [*lines, *self._line("$trivet_path", condition, target, item.code, item.expires)]
        path = re.escape(_percent_encode(item.path.rstrip("/") if item.prefix else item.path))
        if not item.prefix:
            condition = rf"^{start}{path}(?<trivet_rest>(?:\?.*)?)\z"
            rest = "$trivet_rest" if item.append_suffix else ""
            return self._line("$trivet_url", condition, f"{_require_literal(to)}{rest}", item.code, item.expires)
        condition = rf"^{start}{path}(?<trivet_rest>(?:[/?].*)?)\z"
        target = f"{_without_trailing_slash(to)}$trivet_rest" if item.append_suffix else _require_literal(to)
        return self._line("$trivet_url", condition, target, item.code, item.expires)

    def _target(self, to: str) -> str:
        return _percent_encode(normalize_url(to.replace("{default}", self._default)))

    def _line(self, variable: str, condition: str, to: str, code: int, expires: str) -> list[str]:
        expires = "off" if expires in ("", "-1") else expires
        # An internal location sends the redirect, because `expires` can only vary by location.
        name = f"/trivet-redirect-{code}-{expires}"
        lines = ["internal;", "absolute_redirect off;", f"expires {expires};", f"return {code} $trivet_to;"]
        self.locations[name] = block(f"location = {name}", lines)
        return [f"if ({variable} ~ {quoted(condition)}) {{ set $trivet_to {quoted(to)}; rewrite ^ {name} last; }}"]


def _require_literal(to: str) -> str:
    return literal(to) and to


def _without_trailing_slash(to: str) -> str:
    return _require_literal(to).removesuffix("/")


def _percent_encode(text: str) -> str:
    """Percent-encode non-ASCII characters, as browsers do."""
    return "".join(character if character.isascii() else quote(character) for character in text)


def split_url(url: str) -> tuple[str, str, str]:
    """Return the scheme, host and path of a route URL."""
    match = URL.fullmatch(url)
    return (match["scheme"], match["host"], match["path"] or "/") if match else ("/", "/", "/")


def _order(host: str, path: str) -> tuple[bool, int, int, str]:
    return host.startswith("*"), -len(host), -len(path), f"{host}{path}"
