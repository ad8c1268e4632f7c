# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure a release for the Varnish page cache, so that the shop itself needs no changes."""

from __future__ import annotations

import json
from collections.abc import Mapping

from trivet.errors import InputError
from trivet.node.specs.cache import INSTANCE_HEADER, PURGE_PORT

CACHE_TYPE_VARIABLE, VARNISH = "CONFIG__DEFAULT__SYSTEM__FULL_PAGE_CACHE__CACHING_APPLICATION", "2"
"""Overrides the database setting, which is Fastly in a shop from Magento Cloud."""
OVERRIDE = "MAGENTO_DC__OVERRIDE"
"""JSON whose keys override those of ``env.php``."""


def magento_variables(variables: Mapping[str, str]) -> dict[str, str]:
    """Add the variables that make Magento tag its pages and send purge requests.

    Raises:
        InputError: An existing variable conflicts with them.
    """
    hint = "remove it from variables.env, or with trivet variable delete; or set cache_enabled: false"
    if variables.get(CACHE_TYPE_VARIABLE, VARNISH) != VARNISH:
        raise InputError(
            f"the variable {CACHE_TYPE_VARIABLE} is {variables[CACHE_TYPE_VARIABLE]!r}, "
            f"but the page cache requires {VARNISH}",
            hint,
        )
    try:
        override = {**json.loads(variables.get(OVERRIDE) or "{}")}
    except (ValueError, TypeError) as error:
        raise InputError(f"the variable {OVERRIDE} is not a JSON object", hint) from error
    override["http_cache_hosts"] = [{"host": "127.0.0.1", "port": str(PURGE_PORT.default)}]
    return {**variables, CACHE_TYPE_VARIABLE: VARNISH, OVERRIDE: json.dumps(override)}


def add_instance_header(directives: str, instance: str) -> str:
    """Add the instance header to nginx directives. Varnish caches only pages from the active instance."""
    return f"add_header {INSTANCE_HEADER.default} {instance} always;\n{directives}"


def exclude_tagged_pages(by_host: Mapping[str, str]) -> dict[str, str]:
    """Stop nginx's ``routes.yaml`` cache from storing tagged pages, because purge requests do not reach it."""
    no_cache = "proxy_no_cache $upstream_http_x_magento_tags;"
    return {host: f"{no_cache}\n{directives}" for host, directives in by_host.items()}
