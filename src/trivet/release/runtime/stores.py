# SPDX-License-Identifier: GPL-3.0-or-later
"""Select Magento's store by host name: ``stores`` of ``.trivet.yaml`` as nginx directives."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from trivet.release.project.routes import Route, resolve_store_hosts
from trivet.release.runtime.directives import literal


def directives(stores: Mapping[str, str], routes: Sequence[Route]) -> list[str]:
    """Return ``server`` directives that set ``MAGE_RUN_CODE`` and ``MAGE_RUN_TYPE``; none if there are no stores."""
    if not stores:
        return []
    lines = ['set $trivet_run_code "";', 'set $trivet_run_type "";']
    for configured_host, store in stores.items():
        kind, _, code = store.rpartition(":")
        values = f"set $trivet_run_code {literal(code)}; set $trivet_run_type {literal(kind or 'store')};"
        lines += [
            f"if ($host = {literal(host)}) {{ {values} }}" for host in resolve_store_hosts(configured_host, routes)
        ]
    return [
        *lines,
        "fastcgi_param MAGE_RUN_CODE $trivet_run_code if_not_empty;",
        "fastcgi_param MAGE_RUN_TYPE $trivet_run_type if_not_empty;",
    ]
