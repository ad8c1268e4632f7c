# SPDX-License-Identifier: GPL-3.0-or-later
"""All machines of a shop with ugly data are lost, and come back from the store alone."""

from __future__ import annotations

import json
import subprocess
import time

import pytest

from tests.databases import ugly
from tests.failures.commands import Run, healthy, incus, on, trivet
from tests.failures.store import back_up, backed_up_here

LOGS_SECONDS = 180
"""The manual's limit on what is lost while nodes are away."""
TREE = "/srv/shared/pub/media/ugly"
FILES = rf"""
import os
os.makedirs("{TREE}/empty folder", exist_ok=True)
os.chdir("{TREE}")
for name in (b"latin1-\xe4", b"two\nlines", b"a[1]*?.jpg", b"back\\slash", b"-option", b" ", "🛒".encode(), b"n" * 255):
    with open(name, "wb") as file:
        file.write(name)
with open("large", "wb") as file:
    file.write(os.urandom(30_000_000))
open("empty", "w").close()
os.chmod("empty", 0o400)
os.chown("empty", 880, 880)
os.link("-option", "hard link")
os.symlink("nowhere", "dangling")
"""
FILE_SUMS = f"""cd {TREE}; export LC_ALL=C
{{ find . -printf '%p %y %m %U %G %l\\n'; find . -type f -printf '%p %n %Ts\\n' -exec sha256sum {{}} +; }} |
  sort | cat -v
"""
DUMP = (
    "mariadb-dump --single-transaction --skip-comments --hex-blob --routines --events --dump-history"
    " --ignore-table=shop.large shop"
)
LARGE = "SELECT SHA2(content, 256) FROM shop.large"


@pytest.fixture(scope="module")
def backed_up(lab, tmp_path_factory):
    """The lab, with a store on this machine."""
    with backed_up_here(lab, tmp_path_factory.mktemp("store")):
        yield lab


def sql(node, statements):
    return incus("exec", node, "--", "mariadb", "--default-character-set=utf8mb4", "-Ne", statements).strip()


def shipped(node):
    return json.loads(on(node, "cat /srv/shared/.trivet/backup/shipped.json 2>/dev/null || echo {}"))


def wait_for_logs(node):
    now = time.time()
    while shipped(node).get("at", 0) < now:
        assert time.time() - now < LOGS_SECONDS, "no binary log has reached the store"
        time.sleep(2)


def contents(node):
    # Each member counts its own next id, and only one has an event enabled.
    dump = on(
        node, f"{DUMP} >/tmp/dump && cat -v /tmp/dump | sed -E 's/ AUTO_INCREMENT=[0-9]+//; s/DISABLE ON SLAVE/ENABLE/'"
    )
    return [*dump.splitlines(), sql(node, LARGE), *on(node, FILE_SUMS).splitlines()]


@pytest.mark.piece(number=15)
def test_binary_logs_reach_the_store_while_their_sender_restarts(backed_up):
    lab = backed_up
    sql(lab.nodes[0].name, "CREATE OR REPLACE TABLE store.ticks (id SERIAL PRIMARY KEY)")
    back_up(lab)
    wait_for_logs(lab.nodes[0].name)
    sender = shipped(lab.nodes[0].name)["node"]
    other = next(node.name for node in lab.nodes if node.name != sender)
    run, ages = Run("restart", lab.name, "--node", sender, "--yes"), []
    while run.process.poll() is None and len(ages) < 200:
        sql(other, "INSERT INTO store.ticks VALUES ()")
        if at := shipped(other).get("at"):
            ages.append(time.time() - at)
        time.sleep(3)
    assert run.ended(60) == 0, run.error
    print(f"the store was at most {max(ages):.0f} s behind")
    assert ages != sorted(ages), "none was sent meanwhile"
    assert max(ages) < LOGS_SECONDS


@pytest.mark.piece(number=16)
def test_ugly_data_come_back_on_new_machines(backed_up):
    lab, first = backed_up, backed_up.nodes[0].name
    sql(first, f"DROP DATABASE IF EXISTS shop; {ugly.SHOP}{ugly.VALUES}{ugly.LARGE_ROW}")
    # Galera does not replicate the rows of these, and `status` says so.
    sql(first, "TRUNCATE shop.counted; TRUNCATE shop.log; TRUNCATE shop.search")
    on(first, f"rm -rf {TREE}")
    incus("exec", first, "--", "python3", "-c", FILES)
    back_up(lab)
    said = subprocess.run(["trivet", "status", lab.name, "--json"], capture_output=True, text=True).stdout
    assert "not InnoDB: shop.counted, shop.log, shop.search" in said
    sql(first, "INSERT INTO shop.orders (email) VALUES ('after-the-backup@example.com')")
    wait_for_logs(first)
    before = contents(first)
    assert any("after-the-backup" in line for line in before)
    for node in lab.nodes:
        incus("delete", "--force", node.name)
    trivet("lab", "up", lab.name, "--like", "production", timeout=1800)
    trivet("converge", lab.name, timeout=1800)
    assert sql(first, "SHOW DATABASES LIKE 'shop'") == ""
    trivet("restore", lab.name, "--everything", "--yes", timeout=1800)
    for node in lab.nodes:
        assert contents(node.name) == before
    assert healthy(lab.name)
