# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect and purge an environment's page cache."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any
from urllib.parse import SplitResult, quote, urlsplit

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.health.formats import known_keys
from trivet.node.services.cache import keys
from trivet.node.specs.cache import ENABLED
from trivet.operations.serializable import Serializable
from trivet.user_input import did_you_mean, is_host, parse_host, trim_pasted

MAX_PURGE_BYTES = 24_000
MAX_URL_LENGTH = 4000
TIMEOUT_SECONDS = 75.0
_UNQUOTED = "!$%&'()*+,/:;=?@[]|"
"""The characters that browsers do not percent-encode in a URL."""


@dataclass(frozen=True, slots=True)
class NodeCache(Serializable):
    """One node's cache counters since Varnish started.

    Attributes:
        error: Why the node did not respond. The counters are then 0.
        keeps: Whether it caches pages. False while it cannot receive purges, or if its release was deployed without
            the cache.
        objects: Pages, page fragments, and markers for uncacheable pages.
        passes: Uncacheable requests.
        evicted: Objects removed to free memory.
    """

    node: str
    error: str | None = None
    keeps: bool = False
    objects: int = 0
    hits: int = 0
    misses: int = 0
    passes: int = 0
    evicted: int = 0
    used_mib: int = 0
    memory_mib: int = 0
    purges: int = 0
    uptime_seconds: int = 0


@dataclass(frozen=True, slots=True)
class CachedCopy:
    """A cached copy of a page on one node.

    Attributes:
        made: When the application generated it, in epoch seconds.
        left_seconds: The time until it expires.
    """

    node: str
    made: float
    left_seconds: float


@dataclass(frozen=True, slots=True)
class CacheExplanation(Serializable):
    """How the cache handles a guest's request for a page.

    Attributes:
        rule: A description of the rule that decides whether it is cached.
        fetched: Whether it was requested just now, because no node had it cached.
        tags: Purging any of these tags removes the page.
    """

    url: str
    kept: bool
    rule: str
    fetched: bool
    copies: tuple[CachedCopy, ...]
    tags: tuple[str, ...]


def cache_status(environment: Environment) -> tuple[NodeCache, ...]:
    """Return the counters of every node, followed by those of every edge."""
    _require_cache(environment)
    with Nodes(environment) as nodes:
        responses = _query_all(nodes, environment.nodes + environment.edges, "status")
    return tuple(NodeCache(name, **known_keys(NodeCache, response)) for name, response in responses.items())


def purge_cache(
    environment: Environment,
    *,
    tags: Sequence[str] = (),
    urls: Sequence[str] = (),
    everything: bool = False,
    force: bool = False,
) -> dict[str, bool]:
    """Purge pages, and return whether each node has done so. The others serve no cached pages until they have.

    Args:
        urls: URLs, or paths on the main domain. Each matches its path with any query string.
        force: Accept a host that is not one of the inventory's domains or their subdomains.
    """
    _require_cache(environment)
    if everything == bool(tags or urls):
        raise InputError("specify what to purge: either URLs and --tag, or --all", "trivet cache purge --help")
    pages = [normalize_url(environment, url) for url in urls]
    for page in pages:
        _check_purge_url(environment, page, force=force)
    purge_keys = [keys.ALL] if everything else [*tags, *(keys.path_key(page.netloc, page.path) for page in pages)]
    if invalid := [key for key in purge_keys if not keys.KEY.fullmatch(key)]:
        raise InputError(
            f"{invalid[0][:80]!r} is not a valid tag: use printable ASCII characters, without spaces or commas",
            f"trivet cache why {environment.label} URL lists a page's tags",
        )
    if len(" ".join(purge_keys)) > MAX_PURGE_BYTES:
        raise InputError(f"the tags and URLs exceed {MAX_PURGE_BYTES} bytes", "split it, or use --all")
    with Nodes(environment) as nodes:
        purged = _query_first(nodes, environment, "purge", "--", *purge_keys)["purged"]
    return {node.name: node.name in purged for node in environment.nodes}


def explain_page(environment: Environment, url: str) -> CacheExplanation:
    """Report whether a guest's page is cached, and why. Request it if no node has it cached."""
    _require_cache(environment)
    url, rule = normalize_url(environment, url).geturl(), ""
    with Nodes(environment) as nodes:
        fresh = _fresh_copies(nodes, environment, url)
        fetched = not fresh
        # Retry, because a repeated purge may remove the page right after it was cached.
        for _ in range(3 * fetched):
            response = _query_first(nodes, environment, "look", "--fetch", url)
            rule, fresh = response["rule"], _fresh_copies(nodes, environment, url)
            if fresh or not response["made"]:
                break
    page: dict[str, Any] = next(iter(fresh.values()), {"rule": rule, "tags": ()})
    copies = tuple(CachedCopy(name, response["made"], response["left_seconds"]) for name, response in fresh.items())
    return CacheExplanation(url, bool(fresh), page["rule"], fetched, copies, tuple(page["tags"]))


def _fresh_copies(nodes: Nodes, environment: Environment, url: str) -> dict[str, dict[str, Any]]:
    responses = _query_all(nodes, environment.nodes, "look", url)
    return {name: response for name, response in responses.items() if (response.get("left_seconds") or 0) > 0}


def _require_cache(environment: Environment) -> None:
    if not environment.terms[ENABLED]:
        raise InputError(
            f"{environment.name} has no page cache",
            f"set {ENABLED.name}: true, and run trivet converge {environment.label} (docs/how-to/cache.md)",
        )


def normalize_url(environment: Environment, address: str) -> SplitResult:
    """Normalize a URL, with or without a scheme, or a path on the main domain, as a browser would."""
    invalid = InputError(
        f"{address[:80]!r} is not a valid page URL",
        f"use /path or https://{environment.domain}/path, in at most {MAX_URL_LENGTH} characters",
    )
    text = trim_pasted(address)
    if not text or not text.isprintable():
        raise invalid
    if "://" not in text.partition("?")[0]:
        first, slash, _ = text.partition("/")
        has_host = parse_host(first) in environment.domains or (slash and "." in first and not first.endswith(".php"))
        text = f"https://{text}" if has_host else f"https://{environment.domain}/{text.removeprefix('/')}"
    try:
        url = urlsplit(text)
        path, query = quote(url.path or "/", _UNQUOTED), quote(url.query, _UNQUOTED + "{}")
    except ValueError as problem:
        raise invalid from problem
    normalized = SplitResult(url.scheme, parse_host(f"{url.scheme}://{url.netloc}"), path, query, "")
    if (
        url.scheme not in ("http", "https")
        or not is_host(normalized.netloc)
        or len(normalized.geturl()) > MAX_URL_LENGTH
    ):
        raise invalid
    return normalized


def _check_purge_url(environment: Environment, page: SplitResult, *, force: bool) -> None:
    """Reject a URL that cannot match any cached page."""
    known = (*environment.domains, *(parse_host(name) for name in environment.variables.get("acme_domains") or ()))
    # A project's routes may add subdomains.
    if not force and not any(f".{page.netloc}".endswith(f".{name.removeprefix('*.')}") for name in known):
        raise InputError(
            f"{page.netloc} is not a domain of {environment.name}{did_you_mean(page.netloc, known)}",
            "add --force if the project's routes serve it",
        )
    if "*" in page.path:
        raise InputError(f"{page.geturl()}: wildcards are not supported", "purge each page, a --tag, or --all")


def _query_all(nodes: Nodes, targets: Sequence[Node], *words: str) -> dict[str, dict[str, Any]]:
    """Run a cache command on the nodes, and return each response. That of a failed node has the key ``error``."""

    def query(node: Node) -> tuple[str, dict[str, Any]]:
        try:
            return node.name, nodes.agent(node, "cache", *words, timeout=TIMEOUT_SECONDS)
        except RemoteError as error:
            return node.name, {"error": error.message}

    return dict(nodes.in_parallel(query, targets))


def _query_first(nodes: Nodes, environment: Environment, *words: str) -> dict[str, Any]:
    """Run a cache command on one node after another, and return the first successful response."""
    errors = []
    for node in environment.nodes:
        if "error" not in (response := _query_all(nodes, [node], *words)[node.name]):
            return response
        errors.append(response["error"])
    raise RemoteError("; ".join(errors), f"trivet status {environment.label}")
