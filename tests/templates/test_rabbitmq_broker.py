# SPDX-License-Identifier: GPL-3.0-or-later
"""The brokers of both releases, with what the role writes and the agent sets: they keep what they have accepted."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pika

from tests.templates import daemons
from tests.templates.conftest import Environment
from tests.templates.daemons import Daemons

SECONDS = 900
PROGRAM = "redelivery.py"
FOLDER = "/tmp/messages"
# The processes of Erlang look at those of the machine.
COMMAND = f"""set -e
mount -t proc proc /proc
chown -R rabbitmq: /var/lib/rabbitmq && chmod 400 /var/lib/rabbitmq/.erlang.cookie
rabbitmq-server >{FOLDER}/log 2>&1 &
cd {FOLDER}
python3 {PROGRAM} {{node}} {{address}} || {{{{ tail -n 30 log; exit 1; }}}}"""


def said(root: Daemons, environment: Environment) -> Any:
    """What the program beside the broker says."""
    node = environment.nodes[0]
    address = environment.address(node)
    with root.locked():
        folder = root.root / FOLDER.lstrip("/")
        for path in (folder, root.root / "var/lib/rabbitmq/mnesia"):
            shutil.rmtree(path, ignore_errors=True)
        unwanted = shutil.ignore_patterns("__pycache__")
        for package in (Path(daemons.__file__).parents[2] / "src/trivet", Path(pika.__file__).parent):
            shutil.copytree(package, folder / package.name, ignore=unwanted)
        shutil.copy(Path(__file__).with_name(PROGRAM), folder)
        root.write({name: file.content for name, file in environment.written("rabbitmq", node).items()})
        root.write({"/etc/hosts": f"127.0.0.1 localhost\n{address} {node}\n"})
        ended = root.check(COMMAND.format(node=node, address=address), address, SECONDS)
        shutil.rmtree(folder)
    assert ended.returncode == 0, ended.stdout[-3000:] + ended.stderr[-3000:]
    return json.loads(ended.stdout)


def test_rabbitmq_4_keeps_messages_whose_consumers_end_again_and_again(
    daemons_of_trixie: Daemons, on_trixie: Environment
) -> None:
    found = said(daemons_of_trixie, on_trixie)
    assert (found["orders"], found["own_policy"], found["large"]) == (100, 100, 1)
    assert (found["set_aside"], found["counted"]) == (100, 100)
    assert found["changed_again"] == []


def test_rabbitmq_3_is_told_nothing_of_a_limit_that_it_does_not_have(daemons: Daemons, production: Environment) -> None:
    found = said(daemons, production)
    assert (found["orders"], found["own_policy"], found["large"]) == (100, 100, 1)
    assert "delivery limit" not in found["changed"]
    assert found["changed_again"] == []
