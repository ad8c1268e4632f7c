# SPDX-License-Identifier: GPL-3.0-or-later
"""The keys by which pages are purged, as ``roles/cache/templates/trivet.vcl.j2`` gives them to a page. Pure."""

from __future__ import annotations

import re

ALL = "trivet:all"
"""Every page has it."""
PATH = "trivet:path:"
KEY = re.compile(r"[!-+\--~]{1,4096}")
"""Visible ASCII without the comma, which divides keys."""
_ONE_TAG = re.compile(r"\(\(\^\|,\)([^,|()*+?\\^$\[{]*)\(,\|\$\)\)\|?|\(\^\|,\)([\w-]*)\(,\|\$\)\|?")


def checked(text: str) -> str:
    """Keys that Varnish takes: one that it refuses would be owed for ever.

    Raises:
        ValueError: one is none.
    """
    if not all(map(KEY.fullmatch, text.split())):
        raise ValueError("a key takes up to 4096 visible characters of ASCII, and no comma")
    return " ".join(text.split())


def of_pattern(pattern: str) -> list[str]:
    """The keys of Magento's ``X-Magento-Tags-Pattern``.

    Any other expression than a list of tags means every page: too many are made again, and none stays wrong.
    """
    keys = [key for match in _ONE_TAG.finditer(pattern) for key in (match[1] or match[2] or "").split()]
    return [ALL] if _ONE_TAG.sub("", pattern) or not all(map(KEY.fullmatch, keys)) else keys


def of_path(host: str, path: str) -> str:
    """The key of all pages at a path, whatever their scheme, query and customer group."""
    return f"{PATH}{host}{path}".replace(",", "%2C")


def tags_in(keys: str) -> list[str]:
    """The application's own among the keys of a page."""
    return [key for key in keys.split() if key != ALL and not key.startswith(PATH)]
