# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which pages of a site the probe may request, from its sitemaps, links and robots.txt. Pure."""

from __future__ import annotations

import gzip
import html
import io
import re
from collections.abc import Iterable
from dataclasses import dataclass
from html.parser import HTMLParser
from urllib.parse import unquote, urljoin, urlsplit

USER_AGENT = "trivet-probe"
MAXIMUM_SITEMAP_BYTES = 16 * 1024 * 1024

_LOCATION = re.compile(r"<loc>\s*(?:<!\[CDATA\[)?\s*(.*?)\s*(?:\]\]>)?\s*</loc>", re.IGNORECASE | re.DOTALL)
_ACTION_WORDS = re.compile(
    r"(?<![a-z])(?:add|admin|api|basket|buy|cancel|cart|checkout|clear|compare|confirm|create|delete|destroy|disable|edit"
    r"|empty|export|install|log-?in-?as|log-?off|log-?out|order|pay|payment|purge|register|remove|reset|save"
    r"|send-?friend|sign-?off|sign-?out|signout|subscribe|switch|unsubscribe|update|upload|vote|wishlist)(?![a-z])"
    r"|checkout|logout|signout|unsubscribe|addtocart|delete",
    re.IGNORECASE,
)
"""Words in a path or query that suggest an action. Errs on the side of excluding harmless pages."""
_PAGE_SUFFIXES = frozenset({"", ".html", ".htm", ".php", ".aspx", ".xhtml"})


@dataclass(frozen=True, slots=True)
class Robots:
    """The robots.txt rules that apply to the probe, in file order, and the sitemaps that the file lists."""

    rules: tuple[tuple[bool, str], ...] = ()
    sitemaps: tuple[str, ...] = ()

    def allows(self, target: str) -> bool:
        """Return whether a path and query may be requested. The longest matching rule wins (RFC 9309)."""
        best, allowed = -1, True
        for allow, pattern in self.rules:
            if _matches(pattern, target) and (len(pattern) > best or (len(pattern) == best and allow)):
                best, allowed = len(pattern), allow
        return allowed


def parse_robots(text: str) -> Robots:
    """Parse robots.txt, using the probe's own group or else the ``*`` group."""
    groups: dict[str, list[tuple[bool, str]]] = {}
    sitemaps: list[str] = []
    agents: list[str] = []
    in_agent_list = False
    for line in text.splitlines():
        name, separator, value = line.partition("#")[0].partition(":")
        name, value = name.strip().lower(), value.strip()
        if not separator:
            continue
        if name == "sitemap":
            sitemaps.append(value)
        elif name == "user-agent":
            agents = [*agents, value.lower()] if in_agent_list else [value.lower()]
            in_agent_list = True
            groups.setdefault(value.lower(), [])
        elif name in ("allow", "disallow"):
            in_agent_list = False
            for agent in agents if value else ():
                groups[agent].append((name == "allow", value))
        else:
            in_agent_list = False
    return Robots(tuple(groups.get(USER_AGENT, groups.get("*", []))), tuple(sitemaps))


def _matches(pattern: str, target: str) -> bool:
    anchored = pattern.endswith("$")
    parts = pattern.rstrip("$").split("*")
    expression = ".*".join(re.escape(unquote(part)) for part in parts)
    return re.match(expression + ("$" if anchored else ""), unquote(target)) is not None


def sitemap_locations(body: bytes) -> tuple[list[str], list[str]]:
    """Return the pages and the nested sitemaps in a plain or gzipped sitemap. Both are empty if it is invalid."""
    text = _decompress(body).decode("utf-8", "replace")
    locations = [html.unescape(location) for location in _LOCATION.findall(text)]
    return ([], locations) if "<sitemapindex" in text else (locations, [])


def _decompress(body: bytes) -> bytes:
    if not body.startswith(b"\x1f\x8b"):
        return body
    try:
        with gzip.GzipFile(fileobj=io.BytesIO(body)) as archive:
            return archive.read(MAXIMUM_SITEMAP_BYTES)
    except (OSError, EOFError):
        return b""


class _LinkParser(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.links: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = dict(attrs)
        href = values.get("href")
        relation = (values.get("rel") or "").lower().split()
        if tag == "a" and href and "download" not in values and "nofollow" not in relation:
            self.links.append(href)


def extract_links(page: str) -> list[str]:
    """Return a page's links, except ``nofollow`` and ``download`` links."""
    parser = _LinkParser()
    parser.feed(page)
    return parser.links


def allowed_targets(locations: Iterable[str], base: str, hosts: frozenset[str], robots: Robots) -> list[str]:
    """Return the paths (with query) that may be requested, in order and without duplicates.

    Args:
        locations: URLs, absolute or relative to `base`.
        hosts: the site's host names. URLs on other hosts are dropped.
    """
    targets: dict[str, None] = {}
    for location in locations:
        target = local_target(location, base, hosts)
        if target is not None and is_read_only(target) and robots.allows(target):
            targets[target] = None
    return list(targets)


def local_target(location: str, base: str, hosts: frozenset[str]) -> str | None:
    """Return the path and query of a URL on the site, or None if it is external or invalid."""
    try:
        parts = urlsplit(urljoin(base, location.strip()))
        host, port = (parts.hostname or "").lower(), parts.port
    except ValueError:
        return None
    if parts.scheme not in ("http", "https") or not ({host, f"{host}:{port}"} & hosts):
        return None
    target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    return target if target.isascii() and target.isprintable() and " " not in target else None


def is_read_only(target: str) -> bool:
    """Return whether a path and query look like a page to read rather than an action."""
    parts = urlsplit(target)
    if _ACTION_WORDS.search(unquote(target)):
        return False
    name = parts.path.rpartition("/")[2]
    _, dot, suffix = name.rpartition(".")
    return not dot or f".{suffix.lower()}" in _PAGE_SUFFIXES or not suffix.isalpha()
