# SPDX-License-Identifier: GPL-3.0-or-later
"""The brokers of both Debian releases lose no accepted message, and their crashed components are detected."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pika
import pytest

from tests.templates import daemons
from tests.templates.conftest import Environment
from tests.templates.daemons import Daemons

SECONDS = 900
REDELIVERY, CRASHES = PROGRAMS = ("redelivery.py", "broker_crashes.py")
FOLDER = "/tmp/messages"
# Erlang needs /proc.
COMMAND = f"""set -e
mount -t proc proc /proc
chown -R rabbitmq: /var/lib/rabbitmq && chmod 400 /var/lib/rabbitmq/.erlang.cookie
rabbitmq-server >{FOLDER}/log 2>&1 &
cd {FOLDER}
python3 {{program}} {{node}} {{address}} || {{{{ tail -n 30 log; exit 1; }}}}"""


def run_program(program: str, root: Daemons, environment: Environment) -> Any:
    """Run one of PROGRAMS next to a new broker, and return its results."""
    node = environment.nodes[0]
    address = environment.address(node)
    with root.locked():
        folder = root.root / FOLDER.lstrip("/")
        for path in (folder, root.root / "var/lib/rabbitmq/mnesia"):
            shutil.rmtree(path, ignore_errors=True)
        unwanted = shutil.ignore_patterns("__pycache__")
        for package in (Path(daemons.__file__).parents[2] / "src/trivet", Path(pika.__file__).parent):
            shutil.copytree(package, folder / package.name, ignore=unwanted)
        for name in PROGRAMS:
            shutil.copy(Path(__file__).with_name(name), folder)
        root.write({name: file.content for name, file in environment.written("rabbitmq", node).items()})
        root.write({"/etc/hosts": f"127.0.0.1 localhost\n{address} {node}\n"})
        result = root.check(COMMAND.format(program=program, node=node, address=address), address, SECONDS)
        shutil.rmtree(folder)
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr[-3000:]
    return json.loads(result.stdout)


def test_rabbitmq_4_keeps_repeatedly_requeued_messages(daemons_of_trixie: Daemons, on_trixie: Environment) -> None:
    results = run_program(REDELIVERY, daemons_of_trixie, on_trixie)
    assert (results["orders"], results["own_policy"], results["large"]) == (100, 100, 1)
    assert (results["set_aside"], results["counted"]) == (100, 100)
    assert results["changed_again"] == []


def test_rabbitmq_3_gets_no_delivery_limit(daemons: Daemons, production: Environment) -> None:
    results = run_program(REDELIVERY, daemons, production)
    assert (results["orders"], results["own_policy"], results["large"]) == (100, 100, 1)
    assert "delivery limit" not in results["changed"]
    assert results["changed_again"] == []


@pytest.mark.parametrize(("root", "environment"), [("daemons", "production"), ("daemons_of_trixie", "on_trixie")])
def test_detects_crashed_components_and_restarts_a_replica(
    root: str, environment: str, request: pytest.FixtureRequest
) -> None:
    results = run_program(CRASHES, request.getfixturevalue(root), request.getfixturevalue(environment))
    assert results["healthy"]["up"] and results["restarted_while_healthy"] == 0
    assert results["without_replica"]["up"] and results["without_replica"]["stopped"]["names"] == ["shop/orders"]
    assert (results["restarted"], results["messages"]) == (1, 3)
    assert not results["without_log"]["up"] and results["without_log"]["crashed"] == ["write-ahead log"]
    assert results["without_both"]["crashed"] == ["metadata store", "write-ahead log"]
