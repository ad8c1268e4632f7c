# SPDX-License-Identifier: GPL-3.0-or-later
"""Slow, broken and cacheable pages for the demo shop, requests for them, and the alerts that a lab has sent."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException
from itertools import count
from pathlib import Path

from tests.deploying import edit
from tests.failures.commands import on
from tests.templates.edge import until
from trivet.model import Environment

ALERTS = "/var/lib/trivet/alerts.jsonl"
WITH_ALERTS = f"""\
metrics_enabled: true
agent_heal_look_seconds: 20
agent_alert_receivers: [{{kind: command, command: [flock, {ALERTS}, sh, -c, "(cat; echo) >>{ALERTS}"]}}]
"""
"""Receivers run concurrently. Without the lock, they can write two alerts to one line."""
PAGES = """
function findOrders(): void
{
    $root = dirname(__DIR__);
    (new Store\\Services($root, Store\\Config::load($root)))->database()->rows('SELECT SLEEP(1.1), ? AS a', ['secret']);
}
match (strtok($_SERVER['REQUEST_URI'], '?')) {
    '/report' => exit((string) findOrders()),
    '/nap' => exit((string) usleep(1000 * (int) $_GET['ms'])),
    '/cached' => exit((string) header('Cache-Control: public, max-age=86400, s-maxage=86400')),
    '/broken' => throw new DomainException('broken'),
    default => null,
};
Store\\Application::run"""


def with_slow_pages(shop: Path) -> Path:
    edit(shop / "pub" / "index.php", "\nStore\\Application::run", PAGES)
    return shop


def get(lab: Environment, target: str, number: int = 0) -> tuple[int, float, str]:
    """Request a page, and return the status, the seconds and the request ID."""
    began = time.monotonic()
    try:
        with closing(HTTPConnection(lab.gateways[number % 3], timeout=60)) as connection:
            connection.request("GET", target, headers={"Host": lab.domain})
            answer = connection.getresponse()
            answer.read()
    except (OSError, HTTPException):
        return 0, time.monotonic() - began, ""
    return answer.status, time.monotonic() - began, answer.headers["X-Request-Id"]


@contextmanager
def customers(lab: Environment, target: str, rate: float, at_once: int = 400) -> Iterator[list[tuple[int, float, str]]]:
    """Send requests at a constant rate, without waiting for responses, for at most half an hour."""
    answers, over, began = [], threading.Event(), time.monotonic()

    def come() -> None:
        with ThreadPoolExecutor(at_once) as pool:
            for number in count():
                if number > rate * 1800 or over.wait(began + number / rate - time.monotonic()):
                    break
                pool.submit(lambda number=number: answers.append(get(lab, target, number)))
            pool.shutdown(cancel_futures=True)

    (thread := threading.Thread(target=come)).start()
    try:
        yield answers
    finally:
        over.set()
        thread.join()


def eventually(condition, seconds: float) -> None:
    """Wait for a condition that is expensive to check, polling slowly."""
    until(lambda: condition() or time.sleep(8), seconds)


def alerts(lab: Environment) -> list[tuple[str, str]]:
    """Return the problem and state of each alert since ``clear_alerts``, except resolutions of earlier incidents."""
    lines = "".join(on(node.name, f"cat {ALERTS} 2>/dev/null || true") for node in lab.nodes).splitlines()
    sent = [json.loads(line) for line in lines]
    begun = {alert["incident"] for alert in sent if alert["state"] != "resolved"}
    return sorted((alert["problem"], alert["state"]) for alert in sent if alert["incident"] in begun)


def clear_alerts(lab: Environment) -> None:
    for node in lab.nodes:
        on(node.name, f"rm -f {ALERTS}")
