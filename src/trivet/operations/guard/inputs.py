# SPDX-License-Identifier: GPL-3.0-or-later
"""Build rules from what users type, and refuse those that would lock customers out."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from urllib.parse import quote, urlsplit

from trivet.errors import InputError
from trivet.node.services.guard import rule_set
from trivet.node.services.guard.patterns import route_of, routes_expression
from trivet.node.services.guard.rule_set import MAX_PAGE_BYTES, MAX_PATTERN_LENGTH, MAX_PERIOD_SECONDS, Rule
from trivet.text import abbreviate
from trivet.user_input import did_you_mean, parse_duration, trim_pasted

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
MAX_PATTERNS = 50
MIN_PASSWORD_LENGTH, MAX_PASSWORD_LENGTH = 8, 200
MAX_COUNT = 1_000_000
LIMITS = {rule.id: rule for rule in rule_set.DEFAULT_LIMITS}
BROWSERS = (
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/ Safari/537.36 Edg/",
    "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/ Mobile Safari/537.36",
    "Mozilla/5.0 (iPhone; CPU iPhone OS like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/ Mobile/15E148",
    "Mozilla/5.0 (Macintosh; Intel Mac OS X 10.15; rv:) Gecko/20100101 Firefox/",
)
"""What the user agents of common browsers have in common."""
MAX_BLOCKED_SHARE = 0.25
"""Blocking more than this share of the IPv4 addresses, or of the assigned IPv6 addresses, counts as blocking all."""
ASSIGNED_IPV6, MAPPED_IPV4 = ipaddress.IPv6Network("2000::/3"), ipaddress.IPv6Network("::ffff:0:0/96")


def parse_networks(texts: Iterable[str]) -> tuple[str, ...]:
    """Parse addresses and networks. One text may have several, separated by commas or spaces."""
    words = (word for text in texts for word in trim_pasted(text).replace(",", " ").split() or [text])
    return tuple(dict.fromkeys(map(_parse_network, words)))


def _parse_network(text: str) -> str:
    try:
        given = ipaddress.ip_interface(text)
    except ValueError:
        given = None
    if given is None or "%" in text:
        raise InputError(f"{text[:80]!r} is not an IP address or a network such as 198.51.100.0/24")
    network = given.network
    if given.ip != network.network_address:
        raise InputError(f"{text} is an address with a network's prefix: write {network}, or {given.ip}")
    if isinstance(network, ipaddress.IPv6Network) and network.subnet_of(MAPPED_IPV4):
        return f"{network.network_address.ipv4_mapped}/{network.prefixlen - MAPPED_IPV4.prefixlen}"
    return str(network)


def networks_in_list(text: str, name: str) -> tuple[str, ...]:
    """Parse a list with comments after ``#`` or ``;``, or the JSON in which search engines publish their networks."""
    if text.lstrip().startswith("{"):
        networks = list(parse_networks(re.findall(r'"ipv[46]Prefix"\s*:\s*"([^"]*)"', text)))
    else:
        networks = []
        for number, line in enumerate(text.splitlines(), 1):
            try:
                networks += parse_networks(filter(None, [trim_pasted(re.split(r"[#;]", line, maxsplit=1)[0])]))
            except InputError as error:
                raise InputError(f"{name}, line {number}: {error.message}") from error
    if not networks:
        raise InputError(f"{name} has no networks")
    return tuple(networks)


def parse_routes(paths: Sequence[str], methods: Sequence[str] = ()) -> tuple[str, ...]:
    """Combine path patterns, which may be pasted as URLs, with methods. Without methods, all match."""
    names = [name.strip().upper() for method in methods for name in method.split(",")]
    for name in (name for name in names if name not in METHODS):
        raise InputError(f"{name[:40]!r} is not one of {', '.join(METHODS)}{did_you_mean(name, METHODS)}")
    routes = tuple(dict.fromkeys(f"{name} {_parse_path(path)}" for path in paths for name in names or "*"))
    if len(routes) > MAX_PATTERNS:
        raise InputError(f"a rule may have {MAX_PATTERNS} combinations of method and path, not {len(routes)}")
    return routes


def _parse_path(text: str) -> str:
    path = trim_pasted(text)
    if url := re.match(r"(?i)https?://[^/]*", path):
        path = path[url.end() :] or "/"
    problems = {
        "must start with a slash": not path.startswith("/"),
        "has a query or a fragment, which rules do not match": bool(set(path) & set("?#")),
        "is not a regular expression: only * is special": bool(re.search(r"\.\*|[\\^$()\[\]|]", path)),
        "has a placeholder: write * instead": bool(re.search(r"/:|[{}]", path)),
        "has . or .. as a segment": bool({".", ".."} & set(path.split("/"))),
        "has a space or a control character: write it as %20": not path.isprintable() or " " in path,
    }
    for problem in (problem for problem, is_present in problems.items() if is_present):
        raise InputError(f"the path {path[:80]!r} {problem}")
    if len(encoded := quote(path, safe="/*%:@!&'+,;=~")) > MAX_PATTERN_LENGTH:
        raise InputError(f"the path {path[:40]!r}… is longer than {MAX_PATTERN_LENGTH} characters")
    return encoded


def parse_agents(texts: Sequence[str]) -> tuple[str, ...]:
    agents = tuple(dict.fromkeys(map(trim_pasted, texts)))
    for text in agents:
        if not 3 <= len(text) <= MAX_PATTERN_LENGTH or not text.isprintable():
            raise InputError(f"the user agent {text[:40]!r} must have 3 to {MAX_PATTERN_LENGTH} printable characters")
        if "*" in text:
            raise InputError(f"the user agent {text[:40]!r} is plain text: omit *, since any part matches")
    if len(agents) > MAX_PATTERNS:
        raise InputError(f"a rule may have {MAX_PATTERNS} user agents, not {len(agents)}")
    return agents


def check_limit(name: str) -> None:
    if name not in LIMITS:
        raise InputError(f"{name[:40]!r} is not one of {', '.join(LIMITS)}{did_you_mean(name, LIMITS)}")


def with_rate(limit: Rule, rate: str) -> Rule:
    """Parse ``10/10m`` or ``1/s``. For ``anonymous``, parse a number of concurrent requests."""
    count, slash, period = "".join(trim_pasted(rate).split()).partition("/")
    is_concurrent = limit.id == rule_set.ANONYMOUS
    if not re.fullmatch(r"[0-9]{1,7}", count) or not 0 < int(count) <= MAX_COUNT or bool(slash) == is_concurrent:
        example = "a number of concurrent requests per node, such as 4" if is_concurrent else "a rate such as 10/10m"
        raise InputError(f"{rate[:40]!r} is not {example}; the number must be between 1 and {MAX_COUNT}")
    seconds = 0 if is_concurrent else int(parse_duration(f"1{period}" if period.isalpha() else period))
    if seconds > MAX_PERIOD_SECONDS:
        raise InputError(f"the period of {rate} is longer than {MAX_PERIOD_SECONDS // 60} minutes")
    return replace(limit, count=int(count), seconds=seconds)


def check_password(password: str) -> None:
    if not MIN_PASSWORD_LENGTH <= len(password) <= MAX_PASSWORD_LENGTH or not password.isprintable():
        raise InputError(f"the password must have {MIN_PASSWORD_LENGTH} to {MAX_PASSWORD_LENGTH} printable characters")


def check_page(page: str) -> None:
    if (size := len(page.encode())) > MAX_PAGE_BYTES:
        raise InputError(
            f"the maintenance page has {size // 1024} KiB; the limit is {MAX_PAGE_BYTES // 1024} KiB",
            "load large images from another host",
        )


def refuse_lockout(rules: Iterable[Rule], new: Sequence[Rule], health_page: str) -> None:
    """Raise ``InputError`` if new rules would refuse ordinary customers. ``rules`` are all, the new ones included."""
    enforced = [rule for rule in new if rule.enforce]
    lost = [what for rule in enforced for what in _locked_out_by(rule, health_page)]
    if any(rule.kind == rule_set.BLOCK for rule in enforced):
        blocked = (item for rule in rules if rule.kind == rule_set.BLOCK and rule.enforce for item in rule.networks)
        lost += ["a large part of all addresses"] * _is_most_of_the_internet(blocked)
    if lost:
        raise InputError(f"the rule would block {abbreviate(lost)}", "narrow it, try it with --watch, or add --force")


def _locked_out_by(rule: Rule, health_page: str) -> Iterator[str]:
    if rule.kind in (rule_set.DENY, rule_set.ADMIN) and rule.routes:
        needed = {
            "the home page": ("GET", "/"),
            "the health page": ("GET", urlsplit(health_page).path),
            "the checkout": ("POST", "/rest/default/V1/guest-carts/id/payment-information"),
        }
        expression = re.compile(routes_expression(rule.routes))
        yield from (what for what, request in needed.items() if expression.search(route_of(*request)))
    if any(text.lower() in browser.lower() for text in rule.agents for browser in BROWSERS):
        yield "common browsers"


def _is_most_of_the_internet(texts: Iterable[str]) -> bool:
    networks = list(map(ipaddress.ip_network, texts))
    ipv4 = [item for item in networks if isinstance(item, ipaddress.IPv4Network)]
    ipv6 = [item for item in networks if isinstance(item, ipaddress.IPv6Network)]
    shares = (
        sum(item.num_addresses for item in ipaddress.collapse_addresses(ipv4)) / 2**32,
        sum(item.num_addresses for item in ipaddress.collapse_addresses(ipv6)) / ASSIGNED_IPV6.num_addresses,
    )
    return max(shares) > MAX_BLOCKED_SHARE or any(item.overlaps(MAPPED_IPV4) for item in ipv6)
