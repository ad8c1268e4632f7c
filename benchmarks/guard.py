# SPDX-License-Identifier: GPL-3.0-or-later
"""The measurements of ``benchmarks/run`` for the guard. All but `apply` need the lab with a real Magento."""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
import json
import math
import os
import re
import ssl
import statistics
import subprocess
import sys
import threading
import time
import uuid
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from measuring import Row, run, wait_until_healthy

from trivet.api import Environment
from trivet.api.types import GuardOptions
from trivet.changes.run.events import StepEnded
from trivet.containers.machine import install_packages
from trivet.containers.power import power_off
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until
from trivet.node.services.guard.rule_set import ANONYMOUS, BOTS, FILTER
from trivet.operations.load_test import measured
from trivet.operations.sample_products import add_sample_products

NETWORKS, RULES, PAIRS, LOAD_SECONDS = 10_000, 100, 12, 3
VARNISH, PROXY = "cache-main", "haproxy|systemd-journal"
APPLY_RUNS, RESIZE_RATE = 5, 20
POLL_SECONDS = 0.3
"""A request that is not refused yet waits for PHP. A longer timeout would delay the next one."""
CRAWLERS = ipaddress.IPv4Network("198.18.0.0/23")
"""Reserved for benchmarks (RFC 2544). This machine takes these addresses, and the nodes answer through it."""
CRAWLER_COUNT, CRAWL_RATE, CRAWL_SECONDS, REQUEST_SECONDS = 500, 50, 40, 30
CHECKOUT_RATE = 2


def page_status(environment: Environment, address: str, path: str) -> int:
    """Return the status of a page, or 0 if there is no response."""
    try:
        with contextlib.closing(HTTPConnection(address, timeout=POLL_SECONDS)) as connection:
            connection.request("GET", path, headers={"Host": environment.description.domain})
            return connection.getresponse().status
    except (OSError, HTTPException):
        return 0


def cpu_seconds(names: str) -> float:
    """Return the CPU time of the processes with these names, in all containers."""
    ticks = 0
    for pid in run("pgrep", "--exact", names).split():
        ticks += sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def cached_page_throughput(lab: LabState, domain: str) -> tuple[float, float]:
    """Return Varnish's share of the CPU time that serves cached pages, and the pages per second.

    Varnish does the same work for a page with any rules, so its share is proportional to the throughput of a CPU.
    Unlike the pages per second, it does not vary with the speed of shared cores.
    """
    headers = (f"Host: {domain}", "Accept-Encoding: gzip", "User-Agent: Mozilla/5.0 (X11) Firefox/140")
    options = [word for header in headers for word in ("-H", header)]
    before = cpu_seconds(VARNISH), cpu_seconds(PROXY)
    output = run("wrk", "-t1", "-c16", f"-d{LOAD_SECONDS}s", *options, f"https://{lab.gateways[0]}/")
    if "Non-2xx" in output:
        sys.exit(f"error: the home page failed under load:\n{output}")
    varnish, proxy = cpu_seconds(VARNISH) - before[0], cpu_seconds(PROXY) - before[1]
    return varnish / (varnish + proxy), float(re.findall(r"Requests/sec:\s*([\d.]+)", output)[0])


def seconds_until_applied(environment: Environment, addresses: Sequence[str]) -> float:
    """Add a rule, and return the time from its confirmation until the last address refuses a request."""
    path, confirmed = f"/benchmark/{uuid.uuid4().hex}", []

    def refused_at(address: str) -> float:
        if not wait_until(lambda: page_status(environment, address, path) == 403, REQUEST_SECONDS, 0.1):
            sys.exit(f"error: {address} does not apply the rule")
        return time.monotonic()

    with ThreadPoolExecutor(len(addresses)) as pool:

        def start_polling(_preview: object) -> None:
            confirmed.append((time.monotonic(), pool.map(refused_at, addresses)))

        (rule,) = environment.guard.deny([path], options=GuardOptions(confirm=start_polling)).added
        ((started, refusals),) = confirmed
        seconds = max(refusals) - started
    environment.guard.remove(rule.id)
    return seconds


def measure_apply(lab: LabState) -> Iterator[Row]:
    environment, lost = Environment.load(lab.name), lab.nodes[0].name

    def row(when: str, durations: Sequence[float], details: str = "") -> Row:
        listed = ", ".join(f"{value:.1f}" for value in durations)
        return Row(f"a rule applies at all addresses {when}", max(durations), 2, details=f"{listed}{details}")

    def repeated() -> list[float]:
        return [seconds_until_applied(environment, lab.gateways) for _ in range(APPLY_RUNS)]

    yield row("of a healthy environment", repeated())
    durations = []

    def listen(event: object) -> None:
        if isinstance(event, StepEnded) and event.step in ("drain", "stop", "start"):
            durations.append(seconds_until_applied(environment, lab.gateways))

    size = "6" if LabState.load(lab.name).size == "12" else "12"
    report, _ = measured(
        environment.description, RESIZE_RATE, lambda inner: environment.upscale(size, listener=inner), listener=listen
    )
    failed = f"; {report.total.failures} of {report.total.requests} requests failed"
    yield row(f"during a resize at {RESIZE_RATE} requests/s", durations, failed)
    power_off(lost)
    try:
        wait_until(lambda: all(page_status(environment, address, "/") == 200 for address in lab.gateways), 60, 1)
        yield row("while a node is off", repeated())
    finally:
        run("incus", "start", lost)


def measure_rules(lab: LabState) -> Iterator[Row]:
    install_packages(print, ("procps", "wrk"))
    environment = Environment.load(lab.name)
    guard, domain = environment.guard, environment.description.domain
    networks = [f"100.{64 + number // 256}.{number % 256}.0/24" for number in range(NETWORKS)]
    added = [rule for number in range(RULES) for rule in guard.deny([f"/rest/V1/closed{number}/*/action"]).added]
    added += guard.block(networks).added

    def after(change: Callable[[], object]) -> tuple[float, float]:
        change()
        # Each node's daemon reads a changed rule set within a second.
        time.sleep(1.5)
        return cached_page_throughput(lab, domain)

    pairs = [(after(lambda: guard.remove(*(rule.id for rule in added))), after(guard.undo)) for _ in range(PAIRS)]
    guard.remove(*(rule.id for rule in added))

    def loss(column: int) -> tuple[float, float]:
        """Return the mean in percent, and two standard errors."""
        losses = [100 * (1 - with_rules[column] / without[column]) for without, with_rules in pairs]
        return statistics.mean(losses), 2 * statistics.stdev(losses) / math.sqrt(PAIRS)

    (mean, error), (clock_mean, clock_error) = loss(0), loss(1)
    details = f"± {error:.1f} % in {PAIRS} pairs; by the clock {clock_mean:.1f} ± {clock_error:.1f} %"
    what = f"throughput of cached pages, by CPU time, lost to {NETWORKS} networks and {RULES} rules"
    yield Row(what, mean, 5, unit="%", details=details)


async def crawl(lab: LabState, domain: str, over: threading.Event, statuses: Counter[str]) -> None:
    """Request a different search with filters each time, without cookies and with a browser's user agent."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    # This machine's OpenSSL may prefer P-384, whose handshakes would take a third of the lab's two cores.
    context.set_ecdh_curve("prime256v1")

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
