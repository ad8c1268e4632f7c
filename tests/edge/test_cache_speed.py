# SPDX-License-Identifier: GPL-3.0-or-later
"""The cost of a cache hit compared with Varnish alone, in requests per CPU second."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

from tests.templates.caches import caches, tagged
from tests.templates.edge import DOMAIN, ROOT, Shop
from trivet.node.specs.cache import PORT, VARNISH_UNIT

LEAST_SHARE = 0.2
"""The minimum throughput through HAProxy with TLS, as a fraction of Varnish alone."""


def test_cache_hits_are_cheap_and_reuse_connections(tmp_path: Path) -> None:
    shop, rates = Shop(), {}
    text = (ROOT / "LICENSE").read_text(encoding="utf-8")[:20_000]
    shop.pages["/"] = lambda _: tagged(text, "page")
    with caches(tmp_path, shop, count=1) as (node,):
        for url in (f"http://{node.address}:{PORT.default}/", f"http://{node.address}/", f"https://{node.address}/"):
            before = node.used_seconds("haproxy", VARNISH_UNIT)
            argv = ["wrk", "-t1", "-c16", "-d6s", "-H", f"Host: {DOMAIN}", "-H", "Accept-Encoding: gzip", url]
            output = subprocess.run(argv, capture_output=True, text=True, check=True).stdout
            assert "Non-2xx" not in output
            used = node.used_seconds("haproxy", VARNISH_UNIT) - before
            rates[url] = round(int(re.findall(r"(\d+) requests in", output)[0]) / used)
        alone = ["wrk", "-t1", "-c1", "-d3s", "--latency", *argv[4:]]
        print(*re.findall(r"(?:50|99)% +\S+", subprocess.check_output(alone, text=True)), "with TLS, one at a time")
        counted = node.run("varnishstat", "-1", "-f", "MAIN.sess_conn", "-f", "MAIN.client_req").stdout
    connections, requests = (int(line.split()[1]) for line in counted.splitlines())
    print(rates, f"{requests} requests by {connections} connections")
    assert shop.asked.count("/") == len(rates)
    varnish, _plain, tls = rates.values()
    assert tls > LEAST_SHARE * varnish
    assert connections < requests / 20
