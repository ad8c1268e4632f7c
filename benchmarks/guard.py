# SPDX-License-Identifier: GPL-3.0-or-later
"""The measurements of ``benchmarks/run`` for the guard. They need the lab with a real Magento and its page cache."""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
import json
import re
import ssl
import statistics
import subprocess
import sys
import threading
import time
import uuid
from collections import Counter
from collections.abc import Iterator

from measuring import Row, run, wait_until_healthy

from trivet.api import Environment
from trivet.api.types import GuardOptions
from trivet.containers.machine import install_packages
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until
from trivet.node.services.guard.rule_set import ANONYMOUS, BOTS, FILTER
from trivet.operations.sample_products import add_sample_products

NETWORKS, RULES, PAIRS = 10_000, 100, 10
CRAWLERS = ipaddress.IPv4Network("198.18.0.0/23")
"""Reserved for benchmarks (RFC 2544). This machine takes these addresses, and the nodes answer through it."""
CRAWLER_COUNT, CRAWL_RATE, CRAWL_SECONDS, REQUEST_SECONDS = 500, 50, 40, 30
CHECKOUT_RATE = 2


def curl_status(lab: LabState, address: str, path: str) -> str:
    domain = Environment.load(lab.name).description.domain
    options = ("-sk", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}")
    return run("curl", *options, "--resolve", f"{domain}:443:{address}", f"https://{domain}{path}")


def cached_pages_per_second(lab: LabState, domain: str) -> float:
    headers = (
        "-H",
        f"Host: {domain}",
        "-H",
        "Accept-Encoding: gzip",
        "-H",
        "User-Agent: Mozilla/5.0 (X11) Firefox/140",
    )
    # Each node's daemon reads a changed rule set within a second.
    time.sleep(2)
    output = run("wrk", "-t1", "-c16", "-d3s", *headers, f"https://{lab.gateways[0]}/")
    if "Non-2xx" in output:
        sys.exit(f"error: the home page failed under load:\n{output}")
    return float(re.findall(r"Requests/sec:\s*([\d.]+)", output)[0])


def measure_rules(lab: LabState) -> Iterator[Row]:
    install_packages(print, ("wrk",))
    environment = Environment.load(lab.name)
    guard, domain = environment.guard, environment.description.domain
    confirmed: list[float] = []
    options = GuardOptions(confirm=lambda _: confirmed.append(time.monotonic()))
    (rule,) = guard.deny(["/benchmark"], options=options).added
    seconds = time.monotonic() - confirmed[0]
    if {curl_status(lab, address, "/benchmark") for address in lab.gateways} != {"403"}:
        sys.exit("error: a node does not apply the rule")
    guard.remove(rule.id)
    yield Row("a rule applies on all nodes, after its confirmation", seconds, 2)

    networks = [f"100.{64 + number // 256}.{number % 256}.0/24" for number in range(NETWORKS)]
    paths = [f"/rest/V1/closed{number}/*/action" for number in range(RULES)]
    added = [*guard.block(networks).added, *guard.deny(paths[:50]).added, *guard.deny(paths[50:]).added]
    pairs = []
    for _ in range(PAIRS):
        with_rules = cached_pages_per_second(lab, domain)
        guard.remove(*(rule.id for rule in added))
        pairs.append((with_rules, cached_pages_per_second(lab, domain)))
        guard.undo()
    guard.remove(*(rule.id for rule in added))
    loss = statistics.median(100 * (1 - with_rules / without) for with_rules, without in pairs)
    details = "requests/s with and without: " + ", ".join(f"{a:.0f}/{b:.0f}" for a, b in pairs)
    yield Row(f"cached pages lost to {NETWORKS} networks and {RULES} paths", loss, 5, unit="%", details=details)


async def crawl(lab: LabState, domain: str, over: threading.Event, statuses: Counter[str]) -> None:
    """Request a different search with filters each time, without cookies and with a browser's user agent."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

    async def request(number: int) -> None:
        source, address = str(CRAWLERS[1 + number % CRAWLER_COUNT]), lab.gateways[number % len(lab.gateways)]
        target = f"/catalogsearch/result/?q=trivet&price=0-{number + 100}&view={uuid.uuid4().hex}"
        try:
            async with asyncio.timeout(REQUEST_SECONDS):
                reader, writer = await asyncio.open_connection(address, 443, ssl=context, local_addr=(source, 0))
                with contextlib.closing(writer):
                    writer.write(f"GET {target} HTTP/1.0\r\nHost: {domain}\r\nUser-Agent: Mozilla/5.0\r\n\r\n".encode())
                    statuses[(await reader.read())[9:12].decode()] += 1
        except OSError:
            statuses["failed"] += 1

    started = time.monotonic()
    async with asyncio.TaskGroup() as group:
        for number in range(CRAWL_RATE * CRAWL_SECONDS):
            if over.is_set():
                break
            await asyncio.sleep(started + number / CRAWL_RATE - time.monotonic())
            group.create_task(request(number))


def checkouts(lab: LabState, domain: str, *, is_crawled: bool) -> tuple[int, str]:
    """Return the failed requests of the checkout, and a description."""
    over, statuses = threading.Event(), Counter[str]()
    crawler = threading.Thread(target=lambda: asyncio.run(crawl(lab, domain, over, statuses)))
    command = ["trivet", "test", "probe", *(f"https://{address}" for address in lab.gateways), "--insecure", "--json"]
    command += ["--host", domain, "--workload", "magento", "--mix", "cart=30,order=7"]
    command += ["--rate", str(CHECKOUT_RATE), "--duration", str(CRAWL_SECONDS)]
    # The probe first reads the catalogue, which an overloaded shop would not answer.
    starter = threading.Timer(3, crawler.start if is_crawled else lambda: None)
    starter.start()
    try:
        result = subprocess.run(command, capture_output=True, text=True)
    finally:
        over.set()
        starter.join()
        wait_until(lambda: not crawler.is_alive(), 2 * REQUEST_SECONDS, 0.5)
    if '"total"' not in result.stdout:
        sys.exit(f"error: the probe failed:\n{result.stdout}{result.stderr}")
    total = json.loads(result.stdout.splitlines()[-1])["total"]
    crawled = f"; crawlers got {dict(statuses)}" if is_crawled else ""
    return total[
        "failures"
    ], f"{total['failures']} of {total['requests']} failed, p95 {total['latency_ms']['p95']:.0f} ms{crawled}"


def measure_crawl(lab: LabState) -> Iterator[Row]:
    environment = Environment.load(lab.name)
    guard, domain = environment.guard, environment.description.domain
    add_sample_products(environment.description)
    run("ip", "route", "replace", "local", CRAWLERS, "dev", "lo")
    try:
        _, alone = checkouts(lab, domain, is_crawled=False)
        guard.bots(enforce=True)
        failures, guarded = checkouts(lab, domain, is_crawled=True)
        guard.remove(BOTS, FILTER, ANONYMOUS)
        _, unguarded = checkouts(lab, domain, is_crawled=True)
    finally:
        run("ip", "route", "delete", "local", CRAWLERS, "dev", "lo")
    what = f"failed checkout requests at {CRAWL_RATE} filter requests/s from {CRAWLER_COUNT} addresses"
    yield Row(what, failures, 0, unit="requests", details=f"{guarded}. Without the rule: {unguarded}. Alone: {alone}")
    wait_until_healthy(lab)
