# SPDX-License-Identifier: GPL-3.0-or-later
"""The Magento in TRIVET_MAGENTO follows the README: one server, the first order, and the growth to three."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from tests.failures.commands import describe_failures, incus, trivet
from tests.grow.server import Server
from tests.labs import wait_until_healthy
from tests.magento.lab import COMMAND_SECONDS, use_local_packages
from trivet.operations.project_lab import build_variables
from trivet.operations.sample_products import add_sample_products
from trivet.operations.variables import variables_for
from trivet.paths import collection_root

RATE = 2.0
MEMORY = ("8GiB", "4GiB", "4GiB")
SESSIONS = 10


def form_key(address: str, cookies: Path) -> str:
    """Return the random value that Magento stores in a visitor's session. The first request starts the session."""
    # The Redis session handler expires the sessions of bots, such as curl, early.
    browser = ["curl", "-fksSm60", "-AMozilla/5.0", "-b", cookies, "-c", cookies, "--noproxy", "*"]
    url = ["--resolve", f"shop.example:443:{address}", "https://shop.example/customer/account/login/"]
    page = subprocess.check_output([*browser, *url], text=True)
    assert "form_key" not in cookies.read_text(), "Magento would restore the value from this cookie"
    return re.findall(r'name="form_key" type="hidden" value="(\w+)"', page)[0]


@pytest.fixture(scope="module")
def shop(machines: Server, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Run the README's four commands, and print the time after each."""
    project, venv = Path(os.environ["TRIVET_MAGENTO"]).resolve(), tmp_path_factory.mktemp("operator")
    for name, memory in zip(machines.names, MEMORY, strict=True):
        incus("config", "set", name, "limits.cpu=2", f"limits.memory={memory}")
    subprocess.run([sys.executable, "-m", "venv", venv], check=True)
    started = time.monotonic()

    def run(program: str, *arguments: str) -> None:
        subprocess.run([venv / "bin" / program, *arguments], cwd=venv, check=True, timeout=COMMAND_SECONDS)
        print(f"{time.monotonic() - started:.0f} s after {program} {arguments[0]}", flush=True)

    with ExitStack() as stack:
        run("pip", "install", "--quiet", f"git+{collection_root().as_uri()}")
        run("trivet", *machines.init, "--project", str(project), "--release", "trixie")
        machines.add_settings()
        use_local_packages(machines.inventory, project, stack)
        for name, value in build_variables(os.environ).items():
            variables_for(machines.env).set(name, value, sensitive=True)
        run("trivet", "converge", machines.env)
        run("trivet", "deploy", machines.env, str(project), "--yes")
        add_sample_products(machines.load())
        print(f"{time.monotonic() - started:.0f} s until the shop has products", flush=True)
        yield replace(machines, rate=RATE, workload="magento")


def test_one_server_takes_orders(shop: Server) -> None:
    report = shop.under_load(lambda: time.sleep(45))
    assert report.total.failures == 0, describe_failures(report)
    wait_until_healthy(shop.env)


def test_growth_fails_no_request_and_loses_nothing(shop: Server, tmp_path: Path) -> None:
    def form_keys(address: str) -> list[str]:
        return [form_key(address, tmp_path / f"cookies-{number}") for number in range(SESSIONS)]

    # A session with a single request expires after ten minutes.
    sessions = form_keys(shop.lab.nodes[0].address)
    assert len(set(sessions)) == SESSIONS and form_keys(shop.lab.nodes[0].address) == sessions
    report = shop.under_load(lambda: print(trivet(*shop.grow, timeout=COMMAND_SECONDS).stdout))
    print(report.total, report.orders)
    assert report.total.failures == 0, describe_failures(report)
    wait_until_healthy(shop.env)
    shop.assert_equal_bricks()
    assert [form_keys(address) for address in shop.lab.gateways] == [sessions] * 3


def test_the_first_node_loses_power_and_no_order_is_lost(shop: Server) -> None:
    shop.assert_survives_the_first_node()
