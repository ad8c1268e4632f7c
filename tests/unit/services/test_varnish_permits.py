# SPDX-License-Identifier: GPL-3.0-or-later
"""A frozen Varnish finds no valid permit among the requests that were queued during the freeze."""

from __future__ import annotations

import asyncio

from trivet.node.services.cache import varnish


def test_only_a_responding_varnish_gets_a_valid_permit(monkeypatch):
    sent, frozen = [], []

    async def request(_address, _port, _method, headers):
        sent.append(headers.get("Until") or headers["Keys"])
        if frozen:
            raise TimeoutError

    def renew(until):
        sent.clear()
        asyncio.run(client.permit(until, ["release"]))
        return sent

    monkeypatch.setattr(varnish.wire, "request", request)
    client = varnish.Varnish()
    renew(1)
    assert renew(2) == ["2.000"]
    frozen.append(True)
    renew(3)
    assert renew(4) == ["0"]
    client.enqueue(["saved"])
    frozen.clear()
    assert renew(5) == ["0", "saved", "5.000"]
