# SPDX-License-Identifier: GPL-3.0-or-later
"""What a release runs with behind the page cache, so that a shop needs no change of its own."""

from __future__ import annotations

import json
from collections.abc import Mapping

from trivet.errors import InputError
from trivet.node.specs.cache import INSTANCE_HEADER, PURGE_PORT

KIND, VARNISH = "CONFIG__DEFAULT__SYSTEM__FULL_PAGE_CACHE__CACHING_APPLICATION", "2"
"""Wins over the database, where a shop from Magento Cloud has Fastly."""
OVERRIDE = "MAGENTO_DC__OVERRIDE"
"""JSON whose keys take the place of those of ``env.php``."""


def magento_variables(given: Mapping[str, str]) -> dict[str, str]:
    """The variables of a Magento, with those that have it tag its pages and send purges.

    Raises:
        InputError: one of its own contradicts them.
    """
    remedy = "remove it from variables.env, or by trivet variable delete; or set cache_enabled: false"
    if given.get(KIND, VARNISH) != VARNISH:
        raise InputError(f"the variable {KIND} is {given[KIND]!r}, and the page cache needs {VARNISH}", remedy)
    try:
        override = {**json.loads(given.get(OVERRIDE) or "{}")}
    except (ValueError, TypeError) as problem:
        raise InputError(f"the variable {OVERRIDE} is no JSON object", remedy) from problem
    override["http_cache_hosts"] = [{"host": "127.0.0.1", "port": str(PURGE_PORT.default)}]
    return {**given, KIND: VARNISH, OVERRIDE: json.dumps(override)}


def server(directives: str, instance: str) -> str:
    """An application's directives for nginx. Varnish keeps only pages that name the instance that serves."""
    return f"add_header {INSTANCE_HEADER.default} {instance} always;\n{directives}"


def sites(by_host: Mapping[str, str]) -> dict[str, str]:
    """Those of hosts with a cache of ``routes.yaml``. No purge reaches that one, so it keeps no page with tags."""
    never = "proxy_no_cache $upstream_http_x_magento_tags;"
    return {host: f"{never}\n{directives}" for host, directives in by_host.items()}
