# SPDX-License-Identifier: GPL-3.0-or-later
"""If a converge fails after writing a configuration, status reports the pending reload and the next one does it."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.specs.registry import BACKENDS

pytestmark = pytest.mark.long

MOLECULE = Path(__file__).parents[2]
CONFIGURATIONS = {"haproxy": "/etc/haproxy/haproxy.cfg", "keepalived": "/etc/keepalived/keepalived.conf"}
MARKS = "/etc/trivet/pending-reload"


@pytest.fixture
def node(nodes: list[Host]) -> Iterator[Host]:
    """A node whose HAProxy and keepalived run with manually edited files and fail to reload."""
    node = nodes[0]
    for unit, path in CONFIGURATIONS.items():
        folder = f"/run/systemd/system/{unit}.service.d"
        node.check_output(f"echo '# by hand' >>{path} && systemctl reload {unit}")
        node.check_output(
            f"mkdir -p {folder} && printf '[Service]\\nExecReload=\\nExecReload=/bin/false\\n' >{folder}/zz-test.conf"
        )
    node.check_output("systemctl daemon-reload")
    yield node
    allow(node)


def allow(node: Host) -> None:
    """Let the units reload again."""
    for unit in CONFIGURATIONS:
        node.check_output(f"rm -f /run/systemd/system/{unit}.service.d/zz-test.conf")
    node.check_output("systemctl daemon-reload")


def notes(lab: LabState) -> dict[str, str | None]:
    """Return the next command for each service that status reports as waiting for a reload."""
    result = subprocess.run(["trivet", "status", lab.name, "--json"], capture_output=True, text=True, timeout=90)
    findings = json.loads(result.stdout)["findings"]
    waiting = [item for item in findings if "is waiting for a reload since" in item["reason"]]
    return {item["reason"].split()[0]: item["next_command"] for item in waiting}


def taken(node: Host) -> tuple[str, str]:
    """Return what a reload changes: HAProxy's worker PIDs and keepalived's reload count."""
    # Workers are children of the master process.
    workers = node.check_output(
        "pgrep --parent $(systemctl show --property MainPID --value haproxy) | sort | tr '\\n' ' '"
    )
    read = node.check_output("journalctl --unit keepalived --boot --output cat | grep --count --ignore-case 'reload'")
    return workers, read


def test_next_converge_does_the_reloads_of_a_failed_one(lab: LabState, node: Host) -> None:
    inventory = MOLECULE / "default" / "inventory"
    playbook = MOLECULE / "shared" / "half_converge.yml"
    half = subprocess.run(["ansible-playbook", "-i", inventory, playbook], capture_output=True, text=True, timeout=300)
    assert half.returncode != 0, half.stdout
    for unit, path in CONFIGURATIONS.items():
        assert not node.file(path).contains("by hand"), "the file was written"
        assert node.file(f"{MARKS}/{unit}").exists
    command = f"trivet converge {lab.name}"
    assert notes(lab) == {"haproxy": command, "keepalived": command}
    allow(node)
    before = taken(node)
    subprocess.run(["trivet", "converge", lab.name], check=True, timeout=600)
    workers, read = taken(node)
    assert set(workers.split()) - set(before[0].split())
    assert int(read) > int(before[1])
    assert notes(lab) == {}
    assert node.check_output(f"ls {MARKS}") == ""


def test_switchover_counts_connections_from_before_a_reload(nodes: list[Host]) -> None:
    """HAProxy's statistics cover only the new process, but an old process still writes to the server."""
    node, backend = nodes[0], "redis_session_primary"
    talks = f"exec 3<>/dev/tcp/127.0.0.1/{BACKENDS[backend].local.default}; sleep 300"
    node.check_output("systemd-run --quiet --collect --unit test-client bash -c %s", talks)
    try:
        node.check_output(f"until trivet-agent proxy sessions {backend} | grep --quiet ': 1'; do sleep 0.2; done")
        node.check_output("systemctl reload haproxy")
        # The new process has none of them.
        node.check_output(f"while trivet-agent proxy sessions {backend} | grep --quiet ': 1'; do sleep 0.2; done")
        held = json.loads(node.check_output(f"trivet-agent proxy hold {backend}"))
        node.check_output(f"trivet-agent proxy release {backend} --ready {node.check_output('hostname')}")
    finally:
        node.check_output("systemctl stop test-client")
    assert held["in_flight"] == 1
