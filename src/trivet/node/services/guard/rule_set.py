# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard's rules, as the controller and the nodes exchange and store them."""

from __future__ import annotations

import base64
import hmac
import ipaddress
import os
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

from trivet.node.health import formats
from trivet.node.health.decode import decode

BLOCK, AGENT, TRUST, DENY, LIMIT = "block", "agent", "trust", "deny", "limit"
ADMIN, PASSWORD, MAINTENANCE = "admin", "password", "maintenance"
"""Kinds of which there is one rule. Its ID is its kind."""
PAYMENT, LOGIN, FILTER, BOTS, ANONYMOUS = "payment", "login", "filter", "bots", "anonymous"
"""The IDs of the limits."""

MAX_RULES = 500
MAX_BYTES = 900_000
"""A rule set must fit into one message between nodes. That allows about 40,000 IPv4 networks."""
MAX_PAGE_BYTES = 24 * 1024
"""The page must fit into one of HAProxy's buffers as Base64."""
MAX_PERIOD_SECONDS = 3600
"""The stick tables keep a counter for this long."""
MAX_PATTERN_LENGTH = 200
ID = re.compile(r"[A-Za-z][A-Za-z0-9-]{0,31}")
ROUTE = re.compile(rf"(\*|[A-Z]{{3,10}}) /.{{0,{MAX_PATTERN_LENGTH}}}")


@dataclass(frozen=True, kw_only=True)
class Rule:
    """One rule.

    Attributes:
        enforce: Whether it refuses requests. Otherwise it only counts them.
        expires: Epoch seconds, or None.
        networks: The blocked or trusted clients, or those that the admin list or the maintenance page lets pass.
        routes: ``METHOD /pattern``, with ``*`` for any method: what is denied, belongs to the admin panel, or needs
            no password.
        agents: Texts, any of which blocks a user agent that contains it.
        count: A limit's requests per period. For ``anonymous``: concurrent requests, or 0 for the node's
            default.
        seconds: A limit's period.
        key: Base64. Signs the login cookie.
        digest: The HMAC of the password.
    """

    id: str
    kind: str
    enforce: bool = True
    expires: float | None = None
    created: float = 0.0
    author: str = ""
    reason: str = ""
    networks: tuple[str, ...] = ()
    routes: tuple[str, ...] = ()
    agents: tuple[str, ...] = ()
    count: int = 0
    seconds: int = 0
    page: str = ""
    key: str = ""
    digest: str = ""

    @property
    def mode(self) -> str:
        return "enforce" if self.enforce else "watch"

    def check(self) -> None:
        """Raise ``ValueError`` if HAProxy could not load the rule."""
        for network in self.networks:
            if str(ipaddress.ip_network(network)) != network or "%" in network:
                raise ValueError(f"{network!r} is not a network in its shortest form")
        is_valid = (
            ID.fullmatch(self.id)
            and all(map(ROUTE.fullmatch, self.routes))
            and all(0 < len(text) <= MAX_PATTERN_LENGTH for text in self.agents)
            and self.count >= 0
            and (self.kind != LIMIT or self.id == ANONYMOUS or 0 < self.seconds <= MAX_PERIOD_SECONDS)
            and len(self.page.encode()) <= MAX_PAGE_BYTES
            and re.fullmatch(r"[A-Za-z0-9+/=]{0,200}", self.key + self.digest)
        )
        if not is_valid:
            raise ValueError(f"the rule {self.id[:40]!r} is invalid")


DEFAULT_LIMITS = (
    Rule(id=PAYMENT, kind=LIMIT, enforce=False, count=10, seconds=600),
    Rule(id=LOGIN, kind=LIMIT, enforce=False, count=20, seconds=600),
    Rule(id=FILTER, kind=LIMIT, enforce=False, count=30, seconds=60),
    Rule(id=BOTS, kind=LIMIT, enforce=False, count=10, seconds=10),
    Rule(id=ANONYMOUS, kind=LIMIT, enforce=False),
)


@dataclass(frozen=True, kw_only=True)
class RuleSet:
    """The rules of an environment. Version 0 has none.

    Attributes:
        previous: The version that ``undo`` returns to.
        rules: Of rules with the same ID, the last one applies until it expires.
    """

    environment: str = ""
    version: int = 0
    changed: float = 0.0
    previous: int = 0
    rules: tuple[Rule, ...] = ()

    @property
    def order(self) -> tuple[int, float]:
        """Higher for a newer set. The time decides between two sets that got the same version during a partition."""
        return self.version, self.changed

    def active(self, now: float) -> dict[str, Rule]:
        return {rule.id: rule for rule in (*DEFAULT_LIMITS, *self.rules) if (rule.expires or float("inf")) > now}

    def with_rules(self, added: tuple[Rule, ...]) -> RuleSet:
        """Add or replace rules. A permanent limit, admin list or password returns when its replacement has expired."""
        new = {rule.id: rule for rule in added}
        returning = {old for old in self.rules if old.kind in (LIMIT, ADMIN, PASSWORD) and not old.expires}
        kept = (old for old in self.rules if old.id not in new or (new[old.id].expires and old in returning))
        return replace(self, rules=(*kept, *added))

    def to_dict(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> RuleSet:
        """Raise ``ValueError`` if the data are invalid."""
        try:
            rule_set: RuleSet = decode(cls, formats.GUARD_RULES.checked(data))
        except TypeError as error:
            raise ValueError(f"invalid rule set: {error}") from error
        for rule in rule_set.rules:
            rule.check()
        return rule_set


def password_rule(password: str, routes: tuple[str, ...] = ()) -> Rule:
    """Return a rule with a new key, which ends every earlier login."""
    key = os.urandom(32)
    digest = hmac.new(key, password.encode(), "sha256").hexdigest().upper()
    return Rule(id=PASSWORD, kind=PASSWORD, routes=routes, key=base64.b64encode(key).decode(), digest=digest)
