# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache of an environment: its figures, purges, and what it does with one page."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any
from urllib.parse import SplitResult, quote, urlsplit

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.health.formats import known_keys
from trivet.node.services.cache import keys
from trivet.node.specs.cache import ENABLED
from trivet.user_input import host_of, is_host, near, trimmed

LARGEST_PURGE_BYTES = 24_000
LONGEST_URL = 4000
ANSWER_SECONDS = 75.0
_UNQUOTED = "!$%&'()*+,/:;=?@[]|"
"""What browsers leave as it is in an address."""


@dataclass(frozen=True, slots=True)
class NodeCache:
    """One node's counters, since its Varnish began.

    Attributes:
        error: why it did not say; the figures are 0 then.
        keeps: false while it hears no purges, or its release was deployed without the cache.
        objects: pages, parts of pages, and marks of what is not kept.
        passes: requests for what is never kept.
        evicted: objects that had to make room.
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

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


@dataclass(frozen=True, slots=True)
class Copy:
    """A page on a node.

    Attributes:
        made: when the application made it, in epoch seconds.
        left_seconds: until it expires.
    """

    node: str
    made: float
    left_seconds: float


@dataclass(frozen=True, slots=True)
class Explanation:
    """What the cache does with a guest's page.

    Attributes:
        rule: by which it is kept or not, in words.
        fetched: no node had it, so it was asked for now.
        tags: a purge of any of them ends it.
    """

    url: str
    kept: bool
    rule: str
    fetched: bool
    copies: tuple[Copy, ...]
    tags: tuple[str, ...]

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


def cache_status(environment: Environment) -> tuple[NodeCache, ...]:
    """The counters of every node, and then of every edge.

    Raises:
        InputError: the environment has no cache.
    """
    _need_cache(environment)
    with Nodes(environment) as nodes:
        said = _answers(nodes, environment.nodes + environment.edges, "status")
    return tuple(NodeCache(name, **known_keys(NodeCache, answer)) for name, answer in said.items())


def purge_cache(
    environment: Environment,
    *,
    tags: Sequence[str] = (),
    urls: Sequence[str] = (),
    everything: bool = False,
    force: bool = False,
) -> dict[str, bool]:
    """Purge pages; by node, whether it has done it. One that has not shows no kept page until it has.

    Args:
        urls: addresses, or paths of the main domain. Each means its path with any query.
        force: Accept a host that is not among the inventory's domains or their subdomains.

    Raises:
        InputError: the environment has no cache, or it is not clear what is to be purged.
        RemoteError: no node takes it.
    """
    _need_cache(environment)
    if everything == bool(tags or urls):
        raise InputError("name what is to be purged: URLs and --tag, or --all", "trivet cache purge --help")
    pages = [page_address(environment, url) for url in urls]
    for page in pages:
        _check_purged(environment, page, force=force)
    wanted = [keys.ALL] if everything else [*tags, *(keys.of_path(page.netloc, page.path) for page in pages)]
    if bad := [key for key in wanted if not keys.KEY.fullmatch(key)]:
        raise InputError(
            f"{bad[0][:80]!r} is no tag: one has visible characters of ASCII, and no comma",
            f"trivet cache why {environment.label} URL lists those of a page",
        )
    if len(" ".join(wanted)) > LARGEST_PURGE_BYTES:
        raise InputError(f"one purge takes {LARGEST_PURGE_BYTES} bytes of tags and URLs", "split it, or use --all")
    with Nodes(environment) as nodes:
        purged = _first(nodes, environment, "purge", "--", *wanted)["purged"]
    return {node.name: node.name in purged for node in environment.nodes}


def explain_page(environment: Environment, url: str) -> Explanation:
    """Whether a guest's page is kept, and why. One that no node has is asked for once.

    Raises:
        InputError: the environment has no cache, or it is no address.
        RemoteError: no node answers.
    """
    _need_cache(environment)
    url, rule = page_address(environment, url).geturl(), ""
    with Nodes(environment) as nodes:
        fresh = _fresh(nodes, environment, url)
        fetched = not fresh
        # A page that was kept and is gone again has met the repetition of a purge.
        for _ in range(3 * fetched):
            said = _first(nodes, environment, "look", "--fetch", url)
            rule, fresh = said["rule"], _fresh(nodes, environment, url)
            if fresh or not said["made"]:
                break
    page: dict[str, Any] = next(iter(fresh.values()), {"rule": rule, "tags": ()})
    copies = tuple(Copy(name, said["made"], said["left_seconds"]) for name, said in fresh.items())
    return Explanation(url, bool(fresh), page["rule"], fetched, copies, tuple(page["tags"]))


def _fresh(nodes: Nodes, environment: Environment, url: str) -> dict[str, dict[str, Any]]:
    answers = _answers(nodes, environment.nodes, "look", url)
    return {name: said for name, said in answers.items() if (said.get("left_seconds") or 0) > 0}


def _need_cache(environment: Environment) -> None:
    if not environment.terms[ENABLED]:
        raise InputError(
            f"{environment.name} has no page cache",
            f"set {ENABLED.name}: true, and run trivet converge {environment.label} (docs/how-to/cache.md)",
        )


def page_address(environment: Environment, given: str) -> SplitResult:
    """A URL, with or without its scheme, or a path of the main domain, as a browser requests it.

    Raises:
        InputError: it is neither.
    """
    refusal = InputError(
        f"{given[:80]!r} is not a valid address of a page",
        f"write /path or https://{environment.domain}/path, in at most {LONGEST_URL} characters",
    )
    text = trimmed(given)
    if not text or not text.isprintable():
        raise refusal
    if "://" not in text.partition("?")[0]:
        first, slash, _ = text.partition("/")
        has_host = host_of(first) in environment.domains or (slash and "." in first and not first.endswith(".php"))
        text = f"https://{text}" if has_host else f"https://{environment.domain}/{text.removeprefix('/')}"
    try:
        url = urlsplit(text)
        path, query = quote(url.path or "/", _UNQUOTED), quote(url.query, _UNQUOTED + "{}")
    except ValueError as problem:
        raise refusal from problem
    found = SplitResult(url.scheme, host_of(f"{url.scheme}://{url.netloc}"), path, query, "")
    if url.scheme not in ("http", "https") or not is_host(found.netloc) or len(found.geturl()) > LONGEST_URL:
        raise refusal
    return found


def _check_purged(environment: Environment, page: SplitResult, *, force: bool) -> None:
    """Refuse an address that no cached page can have."""
    known = (*environment.domains, *(host_of(name) for name in environment.variables.get("acme_domains") or ()))
    # A project's routes may add subdomains.
    if not force and not any(f".{page.netloc}".endswith(f".{name.removeprefix('*.')}") for name in known):
        raise InputError(
            f"{page.netloc} is not a domain of {environment.name}{near(page.netloc, known)}",
            "add --force if the project's routes serve it",
        )
    if "*" in page.path:
        raise InputError(f"{page.geturl()}: a purge takes no wildcard", "purge each page, a --tag, or --all")


def _answers(nodes: Nodes, asked: Sequence[Node], *words: str) -> dict[str, dict[str, Any]]:
    """By node; of one that fails, its ``error``."""

    def ask(node: Node) -> tuple[str, dict[str, Any]]:
        try:
            return node.name, nodes.agent(node, "cache", *words, timeout=ANSWER_SECONDS)
        except RemoteError as error:
            return node.name, {"error": error.message}

    return dict(nodes.at_once(ask, asked))


def _first(nodes: Nodes, environment: Environment, *words: str) -> dict[str, Any]:
    """The answer of the first node that has one."""
    errors = []
    for node in environment.nodes:
        if "error" not in (said := _answers(nodes, [node], *words)[node.name]):
            return said
        errors.append(said["error"])
    raise RemoteError("; ".join(errors), f"trivet status {environment.label}")
