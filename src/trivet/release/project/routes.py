# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse ``routes.yaml`` (Adobe's guide, routes/*.md; Platform.sh's documentation)."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any
from urllib.parse import urlsplit

from trivet.release.project import keys, patterns
from trivet.release.project.application import Application
from trivet.release.project.findings import Report, did_you_mean, unknown
from trivet.release.project.literals import in_seconds
from trivet.release.project.reader import Table, to_plain
from trivet.release.project.section import Section, as_written
from trivet.release.project.services import VARNISH, Service
from trivet.user_input import host as host_name
from trivet.user_input import is_host

TYPES = ("upstream", "redirect")
CODES = (301, 302, 307, 308)
DEFAULT_URL = "https://{default}/"
PRODUCTION = ("production", "master", "main")
FORBIDDEN_CACHE_HEADERS = ("accept-encoding", "connection", "cookie", "proxy-authorization", "te", "upgrade")
"""Headers that the platform rejects in a cache key: they are hop-by-hop or handled separately."""
_HEADER = re.compile(r"[A-Za-z0-9-]+")
URL = re.compile(r"(?P<scheme>https?)://(?P<host>[^/]+)(?P<path>/.*)?")
_PLACEHOLDER = re.compile(r"\$?\{[^{}/]*\}")
PLACEHOLDERS = ("{default}", "{all}")


@dataclass(frozen=True)
class PathRedirect:
    """A redirect of a path within a route.

    Attributes:
        prefix: Also redirect paths below this one; a prefix matches whole path segments.
        append_suffix: Append the rest of the path to the target.
        expires: Cache lifetime from this redirect or the route's default; empty if neither is set.
    """

    path: str
    to: str
    regexp: bool
    prefix: bool
    append_suffix: bool
    code: int
    expires: str
    line: int


@dataclass(frozen=True)
class Cache:
    """The cache settings of a route.

    Attributes:
        default_ttl_seconds: Lifetime of responses that specify none; 0 does not cache them.
        cookies: Cookie names or ``/patterns/`` in the cache key. With ``*``, any cookie bypasses the cache.
        headers: Request headers in the cache key.
    """

    default_ttl_seconds: int = 0
    cookies: tuple[str, ...] = ("*",)
    headers: tuple[str, ...] = ("Accept", "Accept-Language")


@dataclass(frozen=True)
class Route:
    """A route.

    Attributes:
        url: URL with the environment's domain filled in, if it is known.
        original_url: URL as written in the file.
        type: ``upstream`` or ``redirect``.
        upstream: Application name; empty for a redirect.
        to: Redirect target; empty for an upstream.
        cache: None if caching is disabled.
        includes: Whether server-side includes (SSI) are enabled.
        line: Line in the file; 0 for an implicit route.
    """

    url: str
    original_url: str
    type: str
    upstream: str = ""
    to: str = ""
    primary: bool = False
    id: str | None = None
    attributes: dict[str, Any] = field(default_factory=dict)
    cache: Cache | None = None
    includes: bool = False
    redirects: tuple[PathRedirect, ...] = ()
    line: int = 0

    def to_dict(self) -> dict[str, Any]:
        data = asdict(self)
        for item in (data, *data["redirects"]):
            del item["line"]
        return data


def read_routes(
    table: Table | None,
    file: str,
    applications: Sequence[Application],
    report: Report,
    services: Sequence[Service] = (),
) -> list[Route]:
    """Parse the routes, without resolving placeholders, and add problems to ``report``.

    If there are none, return the platform's default: HTTPS to the only application. A route to a Varnish service goes
    to the application behind it.
    """
    if table is None or not table.pairs:
        message = f"no routes are defined; {DEFAULT_URL} is served by the only application, and http redirects to it"
        report.warning(file, 0, "", message)
        return [Route(DEFAULT_URL, DEFAULT_URL, "upstream", applications[0].name)] if applications else []
    top = Section(table, file, report)
    routes = [route for key in top if (route := _read_route(top, key, applications, services)) is not None]
    # An invalid route may have been the upstream route.
    if routes and len(routes) == len(list(top)) and not any(route.type == "upstream" for route in routes):
        report.error(file, routes[0].line, "", "every route is a redirect; at least one needs `type: upstream`")
    _check_primary(top, routes)
    _check_overridden(top, routes)
    _check_implied_redirects(top, routes)
    _check_hops(top, routes)
    return routes


def _read_route(
    top: Section, key: str, applications: Sequence[Application], services: Sequence[Service]
) -> Route | None:
    match = URL.fullmatch(key)
    if match is None:
        top.error(key, "a route must start with http:// or https://, such as `https://{default}/`")
        return None
    if (problem := _host_error(match["host"])) is not None:
        top.error(key, problem)
        return None
    section = top.section(key, keys.ROUTE)
    top.check_single_line(key, key)
    kind = section.text("type")
    if kind not in TYPES:
        section.error(
            "type", f"`{kind}` is not a valid route type; use upstream or redirect{did_you_mean(kind, TYPES)}"
        )
        return None
    if "*" in match["host"]:
        top.note(key, "a wildcard needs a certificate that covers it")
    upstream = to = ""
    if kind == "upstream":
        upstream = _read_upstream(section, applications, services)
    elif not (to := section.text("to")):
        section.error("to", "a redirect needs a target URL in `to`")
    elif (problem := _target_error(to)) is not None:
        section.error("to", problem)
    section.check_literal("to", to)
    unused_keys = ("to",) if kind == "upstream" else ("upstream", "cache", "ssi", "redirects", "primary")
    section.warn_no_effect(unused_keys, f"with `type: {kind}`")
    return Route(
        url=normalize_url(key),
        original_url=key if match["path"] else f"{key}/",
        type=kind,
        upstream=upstream,
        to=to,
        primary=section.boolean("primary", False),
        id=section.text("id") or None,
        attributes=as_written(section.section("attributes").table),
        cache=_read_cache(section),
        includes=not _is_off(section, "ssi") and section.section("ssi", keys.SSI).boolean("enabled", False),
        redirects=_read_redirects(section.section("redirects")),
        line=section.table.line,
    )


def _host_error(host: str) -> str | None:
    for placeholder in _PLACEHOLDER.findall(host):
        if placeholder not in PLACEHOLDERS:
            normalized = f"{{{placeholder.strip('${} ').lower()}}}"
            return f"unknown placeholder `{placeholder}`{did_you_mean(normalized, PLACEHOLDERS)}"
    name, colon, port = host.partition(":")
    if colon:
        return f"a route must not have a port; remove `:{port}`"
    bare = _PLACEHOLDER.sub("x", name).removeprefix("*.")
    return None if is_host(host_name(bare)) else f"`{name}` is not a valid host name"


def _target_error(to: str) -> str | None:
    """Return an error message for an invalid redirect target, or None. A bare path would match the same route."""
    match = URL.fullmatch(to)
    if match is None:
        return f"`{to}` is not a valid URL; write `https://{to.lstrip('/')}`"
    unknown_placeholders = [item for item in _PLACEHOLDER.findall(match["host"]) if item not in PLACEHOLDERS]
    return _host_error(match["host"]) if unknown_placeholders else None


def normalize_url(url: str) -> str:
    """Return the URL with its host normalized as browsers send it."""
    match = URL.fullmatch(url)
    return f"{match['scheme']}://{host_name(match['host'])}{match['path'] or ''}" if match is not None else url


def _read_upstream(section: Section, applications: Sequence[Application], services: Sequence[Service]) -> str:
    name, _, endpoint = section.text("upstream").partition(":")
    known = [application.name for application in applications]
    varnish = next((item for item in services if item.id == name and item.type == VARNISH), None)
    if varnish is not None and known and name not in known:
        return _behind_varnish(section, varnish, known)
    if not name:
        section.error("upstream", "`upstream` is missing; for example, write `upstream: 'mymagento:http'`")
    elif known and name not in known:
        section.error("upstream", unknown("application", name, known))
    elif endpoint not in ("", "http", "php"):
        section.error("upstream", f"an application's endpoint must be `http`, not `{endpoint}`")
    return name


def _behind_varnish(section: Section, varnish: Service, applications: Sequence[str]) -> str:
    backends = [name for name in dict.fromkeys(varnish.backends or applications) if name in applications]
    if not backends or (len(backends) > 1 and not varnish.backends):
        hint = f"name the application here, such as `{applications[0]}:http`"
        section.error("upstream", f"the Varnish service `{varnish.id}` has no relationship to an application; {hint}")
        return varnish.id
    others = f"; no request of this route reaches {', '.join(backends[1:])}" if backends[1:] else ""
    section.warning(
        "upstream",
        f"the page cache (`cache_enabled` in the inventory) replaces the Varnish service `{varnish.id}` and its VCL;"
        f" the route goes to `{backends[0]}`{others}",
    )
    return backends[0]


def _read_cache(route: Section) -> Cache | None:
    if not route.has("cache") or _is_off(route, "cache"):
        return None
    section = route.section("cache", keys.CACHE)
    seconds = section.number("default_ttl") or 0
    if seconds < 0:
        section.error("default_ttl", f"must be 0 or more seconds, not {seconds}")
    cache = Cache(seconds, section.texts("cookies", Cache.cookies), section.texts("headers", Cache.headers))
    for name in cache.headers:
        if not _HEADER.fullmatch(name):
            section.error("headers", f"`{name}` is not a valid header name")
        elif name.lower() in FORBIDDEN_CACHE_HEADERS:
            hint = "; use `cookies` instead" if name.lower() == "cookie" else ""
            section.error("headers", f"`{name}` cannot be part of the cache key{hint}")
    if not section.boolean("enabled", True):
        return None
    _check_cookies(section, cache.cookies)
    return cache


def _check_cookies(section: Section, cookies: Sequence[str]) -> None:
    if "*" in cookies:
        if len(cookies) > 1:
            section.warning(
                "cookies", "the other entries have no effect together with `*`; remove either `*` or the others"
            )
        return
    for name in cookies:
        is_expression = len(name) > len("//") and name.startswith("/") and name.endswith("/")
        if name.startswith("/") and not is_expression:
            section.warning("cookies", f"`{name}` has no effect; write a name, or an expression between two slashes")
            continue
        section.check_single_line("cookies", name)
        if is_expression and (problem := patterns.find_syntax_error(name[1:-1])) is not None:
            # Only simple patterns are passed to nginx; complex ones match every cookie.
            report = section.warning if set(name) & set("\\(){}|") else section.error
            report("cookies", f"`{name}` {problem}")


def _is_off(route: Section, key: str) -> bool:
    """Return whether the key uses the short form, as in ``cache: false``."""
    return to_plain(route.value(key)) is False


def _read_redirects(section: Section) -> tuple[PathRedirect, ...]:
    section.check_keys(keys.REDIRECTS)
    _check_expires(section)
    paths = section.section("paths")
    if not list(paths):
        section.warn_no_effect(["expires"], "without `paths`")
    redirects = []
    for path in paths:
        entry = paths.section(path, keys.REDIRECT)
        _check_expires(entry)
        regexp = entry.boolean("regexp", False)
        to = entry.text("to")
        entry.check_single_line("to", to)
        _check_path(paths, path, regexp=regexp)
        if regexp:
            enabled = (key for key in ("prefix", "append_suffix") if to_plain(entry.value(key)))
            entry.warn_no_effect(enabled, "with `regexp: true`; use a capture group in `to`")
        if not entry.has("to"):
            paths.error(path, "a redirect needs `to`")
        elif to.startswith(("{", "http")) and (problem := _target_error(to)) is not None:
            entry.error("to", problem)
        for name in patterns.undefined_groups(to, path if regexp else None):
            entry.error("to", f"`${name.removeprefix('$')}` is not a capture group of the path's pattern")
        redirects.append(
            PathRedirect(
                path=path,
                to=to,
                regexp=regexp,
                prefix=not regexp and entry.boolean("prefix", True),
                append_suffix=not regexp and entry.boolean("append_suffix", True),
                code=_read_code(entry),
                expires=in_seconds(entry.text("expires", section.text("expires"))),
                line=paths.line(path),
            )
        )
    return tuple(redirects)


def _check_path(paths: Section, path: str, *, regexp: bool) -> None:
    paths.check_single_line(path, path)
    if not regexp and not path.startswith("/"):
        paths.error(path, "a path must start with a slash")
    elif regexp and (problem := patterns.find_syntax_error(path)) is not None:
        paths.error(path, problem)


def _read_code(redirect: Section) -> int:
    code = redirect.number("code")
    if code == 0:
        redirect.warn_no_effect(["code"], "when it is 0; the default of 302 applies")
    elif code is not None and code not in CODES:
        redirect.error("code", f"{code} is not a valid redirect code; use one of {', '.join(map(str, CODES))}")
    return code or 302


def _check_overridden(top: Section, routes: Sequence[Route]) -> None:
    by_url = {normalize_url(route.original_url): route for route in routes}
    for route in routes:
        url = normalize_url(route.original_url)
        secure = by_url.get(url.replace("http://", "https://", 1), route)
        if by_url[url] is not route:
            message = f"has no effect: the route on line {by_url[url].line} has the same URL; remove one of them"
            top.warning(route.url, message, route.line)
        elif route.type == secure.type == "upstream" and (
            route.upstream != secure.upstream
            or route.cache not in (None, secure.cache)
            or route.includes > secure.includes
        ):
            message = f"`upstream`, `cache` and `ssi` have no effect: those of `{secure.url}` apply to both schemes"
            top.warning(route.url, message, route.line)


def _check_implied_redirects(top: Section, routes: Sequence[Route]) -> None:
    """Reject HTTPS routes that cannot be the target of the implicit redirect from HTTP."""
    urls = {route.url for route in routes}
    for route in routes:
        if "$" in route.url and route.url.replace("https://", "http://", 1) not in urls:
            top.error(route.url, "must not contain `$`, which nginx interprets as a variable", route.line)


def _check_expires(section: Section) -> None:
    if expires := section.text("expires"):
        section.check_duration("expires", expires)


def _check_primary(top: Section, routes: Sequence[Route]) -> None:
    primary = [route for route in routes if route.primary]
    for route in primary[1:]:
        top.error(route.url, f"only one route can be primary, and `{primary[0].url}` already is")


def _check_hops(top: Section, routes: Sequence[Route]) -> None:
    """Report redirect chains and redirect loops."""
    by_host: dict[str, list[Route]] = {}
    for route in routes:
        if route.type == "redirect":
            by_host.setdefault(_host(route.url), []).append(route)
    for route in routes:
        for redirect in route.redirects:
            for other in by_host.get(_host(redirect.to), ()):
                key = f"{route.url}.redirects.paths.{redirect.path}"
                target = f"`{redirect.path}` points to {_host(redirect.to)}, which redirects to {other.to}"
                if _is_loop(route, redirect, other):
                    top.error(key, f"{target}: a loop", redirect.line)
                else:
                    top.warning(key, f"{target}: two hops", redirect.line)
        if route.type == "redirect" and _with_root_slash(route.to) == _with_root_slash(route.url):
            top.error(route.url, "this route redirects to itself", route.line)


def _is_loop(route: Route, redirect: PathRedirect, other: Route) -> bool:
    """Return whether the second redirect returns to the path that the first one redirects."""
    if redirect.regexp or _host(other.to) != _host(route.url):
        return False
    path = _path(other.to)
    return path == redirect.path or (redirect.prefix and path.startswith(redirect.path.rstrip("/") + "/"))


def _host(url: str) -> str:
    match = URL.match(url)
    return host_name(match["host"]) if match is not None else ""


def _path(url: str) -> str:
    match = URL.match(url)
    return (match["path"] if match is not None else url) or "/"


def _with_root_slash(url: str) -> str:
    return url if _path(url) != "/" or url.endswith("/") else f"{url}/"


def resolve_routes(routes: Sequence[Route], domains: Sequence[str], environment: str) -> list[Route]:
    """Fill in the environment's domains and add the implicit route for the other scheme.

    An HTTP-only route is also served over HTTPS. For an HTTPS-only route, HTTP redirects to it.

    Args:
        domains: Host names, primary first. If empty, ``{default}`` and ``{all}`` stay unresolved.
        environment: Outside production, a literal domain becomes a subdomain of the primary domain.
    """
    domains = [host_name(domain) for domain in domains]
    by_url: dict[str, Route] = {}
    for route in sorted(routes, key=lambda item: "{default}" in item.url):
        # `{default}` is processed last, so that it takes precedence over `{all}` for the same URL.
        urls = _expand_url(normalize_url(route.original_url), domains, environment)
        for url, domain in zip(urls, domains or ["{all}"], strict=False):
            # In a redirect target, `{all}` means the domain of the route itself.
            redirects = tuple(replace(item, to=item.to.replace("{all}", domain)) for item in route.redirects)
            to = _resolve_target(route.to.replace("{all}", domain), domains)
            by_url[url] = replace(route, url=url, to=to, redirects=redirects)
    for url, route in list(by_url.items()):
        scheme, rest = url.split("://", 1)
        other = f"{'http' if scheme == 'https' else 'https'}://{rest}"
        if other in by_url:
            continue
        if scheme == "http":
            by_url[other] = replace(route, url=other, primary=False, line=0)
        else:
            original = route.original_url.replace("https://", "http://", 1)
            by_url[other] = Route(other, original, "redirect", to=url)
    return sorted(by_url.values(), key=lambda item: (item.url.split("://")[1], item.url))


def _expand_url(url: str, domains: Sequence[str], environment: str) -> list[str]:
    if not domains:
        return [url]
    if "{all}" in url:
        return [url.replace("{all}", domain) for domain in domains]
    if "{default}" in url:
        return [url.replace("{default}", domains[0])]
    if environment.lower() in PRODUCTION:
        return [url]
    host = _host(url)
    return [url.replace(host, f"{host}.{domains[0]}", 1)]


def _resolve_target(to: str, domains: Sequence[str]) -> str:
    return normalize_url(to.replace("{default}", domains[0]) if domains else to)


def resolve_store_hosts(configured_host: str, routes: Sequence[Route]) -> list[str]:
    """Return the actual host names for a host in ``.trivet.yaml``, given the environment's resolved routes.

    Outside production, a literal domain becomes a subdomain.
    """
    pairs = ((urlsplit(normalize_url(route.original_url)).netloc, urlsplit(route.url).netloc) for route in routes)
    return sorted({host for original, host in pairs if configured_host in (original, host)})
