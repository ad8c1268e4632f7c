# SPDX-License-Identifier: GPL-3.0-or-later
"""All machines of a shop with unusual data are lost, and restored from the backup repository alone."""

from __future__ import annotations

import subprocess
import time

import pytest

from tests.databases import ugly
from tests.failures.commands import healthy, incus, on, page_statuses, trivet, trivet_json
from tests.failures.store import LOGS_SECONDS, back_up, shipped
from tests.templates.edge import until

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


def sql(node, statements):
    return incus("exec", node, "--", "mariadb", "--default-character-set=utf8mb4", "-Ne", statements).strip()


def wait_for_logs(node):
    now = time.time()
    while shipped(node).get("at", 0) < now:
        assert time.time() - now < LOGS_SECONDS, "no binary log was uploaded"
        time.sleep(2)


def contents(node):
    # Each member has its own auto-increment counter, and only one has an event enabled.
    dump = on(
        node, f"{DUMP} >/tmp/dump && cat -v /tmp/dump | sed -E 's/ AUTO_INCREMENT=[0-9]+//; s/DISABLE ON SLAVE/ENABLE/'"
    )
    return [*dump.splitlines(), sql(node, LARGE), *on(node, FILE_SUMS).splitlines()]


@pytest.mark.piece(number=5)
def test_restores_unusual_data_on_new_machines(lab):
    first = lab.nodes[0].name
    sql(first, f"DROP DATABASE IF EXISTS shop; {ugly.SHOP}{ugly.VALUES}{ugly.LARGE_ROW}")
    # Galera does not replicate the rows of these, and `status` says so.
    sql(first, "TRUNCATE shop.counted; TRUNCATE shop.log; TRUNCATE shop.search")
    on(first, f"rm -rf {TREE}")
    incus("exec", first, "--", "python3", "-c", FILES)
    (rule,) = trivet_json("guard", "deny", lab.name, "--path", "/marker/restored", "--yes")["added"]
    until(lambda: rule["id"] in on(first, "cat /srv/shared/.trivet/guard.json || true"), 90)
    back_up(lab)
    status = subprocess.run(["trivet", "status", lab.name, "--json", "--fresh"], capture_output=True, text=True).stdout
    assert "non-InnoDB tables: shop.counted, shop.log, shop.search" in status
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
    until(lambda: page_statuses(lab, "/marker/restored") == {403}, 90)
    trivet("guard", "remove", lab.name, rule["id"])
    assert healthy(lab.name)
