# SPDX-License-Identifier: GPL-3.0-or-later
"""Cache keys for purging, as ``roles/cache/templates/trivet.vcl.j2`` assigns them to pages."""

from __future__ import annotations

import re

ALL = "trivet:all"
"""The key that every page has."""
PATH = "trivet:path:"
KEY = re.compile(r"[!-+\--~]{1,4096}")
"""Printable ASCII except the comma, which separates keys."""
_ONE_TAG = re.compile(r"\(\(\^\|,\)([^,|()*+?\\^$\[{]*)\(,\|\$\)\)\|?|\(\^\|,\)([\w-]*)\(,\|\$\)\|?")


def validate(text: str) -> str:
    """Validate and normalize a list of keys. A key that Varnish rejects would be retried forever."""
    if not all(map(KEY.fullmatch, text.split())):
        raise ValueError("a key must be at most 4096 printable ASCII characters, without a comma")
    return " ".join(text.split())


def from_pattern(pattern: str) -> list[str]:
    """Convert Magento's ``X-Magento-Tags-Pattern`` to keys.

    A pattern that is not a list of tags purges every page, so that no stale page remains.
    """
    keys = [key for match in _ONE_TAG.finditer(pattern) for key in (match[1] or match[2] or "").split()]
    return [ALL] if _ONE_TAG.sub("", pattern) or not all(map(KEY.fullmatch, keys)) else keys


def path_key(host: str, path: str) -> str:
    """Return the key of all pages at a path, for any scheme, query string and customer group."""
    return f"{PATH}{host}{path}".replace(",", "%2C")


def application_tags(keys: str) -> list[str]:
    return [key for key in keys.split() if key != ALL and not key.startswith(PATH)]
