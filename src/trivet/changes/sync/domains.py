# SPDX-License-Identifier: GPL-3.0-or-later
"""Rewrite the host names in Magento's configuration for other domains."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from trivet.errors import InputError
from trivet.user_input import did_you_mean, host, is_host, parse_host

COOKIE_DOMAIN_PATH = "web/cookie/cookie_domain"
PATHS = f"^(web/(un)?secure/base_([a-z]+_)?url|admin/url/custom|{COOKIE_DOMAIN_PATH})$"
_URL = re.compile(r"\s*((?:https?:)?//)([^/:\s]+)(?::\d+)?(.*)", re.IGNORECASE | re.DOTALL)


@dataclass(frozen=True, slots=True)
class Setting:
    """A row of Magento's configuration table. ``scope`` looks like ``stores 2``."""

    id: int
    scope: str
    path: str
    value: str

    @property
    def host(self) -> str:
        """The host of the URL; empty if the value is not a URL or is relative to another setting."""
        match = _URL.match(self.value)
        return host(match[2]) if match else ""


def parse_host_mapping(pairs: Sequence[str]) -> dict[str, str]:
    """Parse ``OLD=NEW`` pairs into a mapping. Raise InputError for an invalid pair or a conflict."""
    moves: dict[str, str] = {}
    for pair in pairs:
        names = [parse_host(name) for name in pair.split("=")]
        if pair.count("=") != 1 or not all(map(is_host, names)):
            raise InputError(f"{pair!r} must be OLD=NEW with two host names, like www.example.com=staging.example.com")
        old, new = names
        if moves.setdefault(old, new) != new:
            raise InputError(f"{old} has two new names: {moves[old]} and {new}")
    return moves


def replace_hosts(settings: Sequence[Setting], moves: Mapping[str, str]) -> list[Setting]:
    """Return the settings with their hosts replaced. Idempotent.

    Raises:
        InputError: neither the old nor the new name of a host appears in any setting.
    """
    known = sorted({item.host for item in settings if item.host})
    for old, new in moves.items():
        if old not in known and new not in known:
            raise InputError(f"no base URL uses {old}; found {', '.join(known) or 'no host'}{did_you_mean(old, known)}")
    return [replace(item, value=_new_value(item, moves)) for item in settings]


def _new_value(setting: Setting, moves: Mapping[str, str]) -> str:
    if setting.path == COOKIE_DOMAIN_PATH:
        # Browsers reject cookies for another domain, which breaks logins. An empty value means the current host.
        domain = f".{host(setting.value.strip().lstrip('.'))}"
        leaves_domain = any(f".{old}".endswith(domain) and not f".{new}".endswith(domain) for old, new in moves.items())
        return "" if leaves_domain else setting.value
    match = _URL.match(setting.value)
    return f"{match[1]}{moves[setting.host]}{match[3]}" if match and setting.host in moves else setting.value
