# SPDX-License-Identifier: GPL-3.0-or-later
"""The host names in a Magento's settings, and what these become on other domains. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from trivet.errors import InputError
from trivet.user_input import host, host_of, is_host, near

COOKIES = "web/cookie/cookie_domain"
PATHS = f"^(web/(un)?secure/base_([a-z]+_)?url|admin/url/custom|{COOKIES})$"
_URL = re.compile(r"\s*((?:https?:)?//)([^/:\s]+)(?::\d+)?(.*)", re.IGNORECASE | re.DOTALL)


@dataclass(frozen=True, slots=True)
class Setting:
    """A row of Magento's settings; its scope is such as ``stores 2``."""

    id: int
    scope: str
    path: str
    value: str

    @property
    def host(self) -> str:
        """That of its address; empty where it is none, or rests on another one."""
        found = _URL.match(self.value)
        return host(found[2]) if found else ""


def moves_of(pairs: Sequence[str]) -> dict[str, str]:
    """New host names by the old ones.

    Raises:
        InputError: one is not ``OLD=NEW``, or a host has two new names.
    """
    moves: dict[str, str] = {}
    for pair in pairs:
        names = [host_of(name) for name in pair.split("=")]
        if pair.count("=") != 1 or not all(map(is_host, names)):
            raise InputError(f"{pair!r} is not OLD=NEW with two host names, as www.example.com=staging.example.com")
        old, new = names
        if moves.setdefault(old, new) != new:
            raise InputError(f"{old} has two new names: {moves[old]} and {new}")
    return moves


def moved(settings: Sequence[Setting], moves: Mapping[str, str]) -> list[Setting]:
    """The settings with new hosts. Twice is harmless.

    Raises:
        InputError: none has an old host, nor its new one.
    """
    known = sorted({item.host for item in settings if item.host})
    for old, new in moves.items():
        if old not in known and new not in known:
            raise InputError(f"no base URL has {old}; they have {', '.join(known) or 'no host'}{near(old, known)}")
    return [replace(item, value=_value(item, moves)) for item in settings]


def _value(setting: Setting, moves: Mapping[str, str]) -> str:
    if setting.path == COOKIES:
        # Browsers drop a cookie of another domain: nobody could log in. Without one it is of the host that set it.
        domain = f".{host(setting.value.strip().lstrip('.'))}"
        left = any(f".{old}".endswith(domain) and not f".{new}".endswith(domain) for old, new in moves.items())
        return "" if left else setting.value
    found = _URL.match(setting.value)
    return f"{found[1]}{moves[setting.host]}{found[3]}" if found and setting.host in moves else setting.value
