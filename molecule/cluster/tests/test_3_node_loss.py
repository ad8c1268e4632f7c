# SPDX-License-Identifier: GPL-3.0-or-later
"""After a node loses power, the shop stays up, status names the node, and the node rejoins automatically."""

from __future__ import annotations

import json
import shlex
import subprocess
import time
import urllib.error
import urllib.request

from testinfra.host import Host

from tests.failures.commands import page_statuses, trivet_json
from trivet.containers.power import power_off
from trivet.machines.lab import LabState

BACK_SECONDS = 180
WRITTEN_MEANWHILE = (
    "CREATE OR REPLACE DATABASE missed; CREATE TABLE missed.row_ (id INT AUTO_INCREMENT PRIMARY KEY); "
    "INSERT INTO missed.row_ VALUES (); INSERT INTO missed.row_ VALUES ()"
)


def status(lab: LabState) -> tuple[int, dict[str, object]]:
    result = subprocess.run(
        ["trivet", "status", lab.name, "--json", "--fresh"], capture_output=True, text=True, timeout=90
    )
    return result.returncode, json.loads(result.stdout)


def answers(address: str) -> bool:
    try:
        return urllib.request.urlopen(f"http://{address}/", timeout=5).status == 200
    except (urllib.error.URLError, OSError):
        return False


def wait_until(done, seconds: float) -> bool:  # type: ignore[no-untyped-def]
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if done():
            return True
        time.sleep(1)
    return False


def test_shop_survives_a_lost_node_which_rejoins_by_ist(nodes: list[Host], lab: LabState) -> None:
    lost = lab.nodes[1]
    power_off(lost.name)
    try:
        assert wait_until(lambda: all(answers(address) for address in lab.gateways), 15)
        # Check all three addresses again after the failover.
        assert all(answers(address) for address in lab.gateways)
        # Without missed writes, a member rejoins with no state transfer.
        nodes[0].check_output(f"mariadb -e {shlex.quote(WRITTEN_MEANWHILE)}")
        change = trivet_json("guard", "deny", lab.name, "--path", "/marker/missed", "--yes")
        assert list(change["problems"]) == [lost.name] and page_statuses(lab, "/marker/missed") == {403}
        code, report = status(lab)
        assert code == 2
        assert lost.name in json.dumps(report["findings"])
        refused = subprocess.run(
            ["trivet", "upscale", lab.name, "--size", "12", "--yes"], capture_output=True, text=True, timeout=120
        )
        assert refused.returncode == 2
        assert "is not healthy" in " ".join(refused.stderr.split())
    finally:
        subprocess.run(["incus", "start", lost.name], check=True, timeout=60)
    assert wait_until(lambda: status(lab)[0] == 0, BACK_SECONDS), status(lab)[1]
    # HAProxy's own start has fetched the rule, before it served a request.
    assert f'"version": {change["version"]}' in nodes[1].check_output("journalctl -b -u haproxy -o cat")
    assert page_statuses(lab, "/marker/missed") == {403}
    trivet_json("guard", "undo", lab.name)
    assert nodes[1].check_output("mariadb -N -B -e 'SELECT COUNT(*) FROM missed.row_'") == "2"
    nodes[0].check_output("mariadb -e 'DROP DATABASE missed'")
    # Only MariaDB's transfer script logs the kind of transfer ("SST received" appears in both cases). Its process
    # may exit before journald resolves its unit, so read the whole journal of this boot.
    journal = nodes[1].check_output("journalctl -b --no-pager")
    assert "mariabackup IST completed on joiner" in journal
    assert "mariabackup SST completed on joiner" not in journal
