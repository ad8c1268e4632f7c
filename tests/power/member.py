# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on a machine from ``machine.py``: calls the agent's functions, and stands in for systemd's MariaDB unit.

Reads one call per line and responds with one line of JSON.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import traceback
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.backup import binary_logs, make, restore
from trivet.node.services.backup.catalogue import LATEST
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import BackupState
from trivet.node.services.database import collect, command, server
from trivet.node.services.database.election import MemberReport
from trivet.node.specs.backup import DIRECTORY

NODE = NodeConfig.load()
SETTINGS = Settings(NODE.environment, "/outside/store", "not-a-secret")
LOG = Path(f"/outside/{NODE.name}.log")
UNIT = Path("/etc/systemd/system/mariadb.service.d/trivet.conf")
SAVED = MARIADB_DIRECTORY / "grastate.dat"
KEY = "/run/mysqld/tls.pem"
"""Otherwise MariaDB 11 spends seconds generating one at each start. Without TLS, its state transfer fails."""
servers: list[subprocess.Popen[bytes]] = []


def install() -> None:
    """Initialize the data directory, as the package does."""
    (MARIADB_DIRECTORY / "lost+found").rmdir()
    options = ["--no-defaults", "--user=mysql", f"--datadir={MARIADB_DIRECTORY}"]
    run_command(["mariadb-install-db", *options], 300)


def start(*options: str) -> None:
    """Start MariaDB as the unit does."""
    account: dict[str, Any] = {"user": "mysql", "group": "mysql", "stdin": subprocess.DEVNULL}
    with LOG.open("ab") as log:
        position = subprocess.check_output(["galera_recovery"], stderr=log, text=True, **account).split()
        assert position, "galera_recovery found no position, so the member would assume that it is up to date"
        servers.append(subprocess.Popen(["mariadbd", *options, *position], stdout=log, stderr=log, **account))


def started() -> None:
    """Run the unit's ExecStartPost commands."""
    for words in re.findall(r"^ExecStartPost=[-+]*(.+)$", UNIT.read_text(), re.MULTILINE):
        run_command(words.split(), 300)


def sql(statements: str) -> str:
    return run_command(["mariadb", "--skip-column-names", f"--execute={statements}"], 120).stdout


def report() -> dict[str, Any]:
    unit = "active" if servers and servers[-1].poll() is None else "inactive"
    try:
        values, error = collect.parse_values(server.run_sql(collect._QUERY, Deadline(5))), None
    except NoAnswer as problem:
        values, error = {}, str(problem)
    facts = collect.build_facts(
        values, collect.read_grastate(SAVED), unit, collect.running_state_transfer(), error=error
    )
    return command.build_report(NODE.name, facts).to_dict()


def kill() -> None:
    for process in servers:
        process.kill()
        process.wait()


def settle() -> None:
    kill()
    command.recover_position()


def bootstrap() -> None:
    command.allow_bootstrap(SAVED, MemberReport.from_dict(report()))
    start("--wsrep-new-cluster")


def order(first: int, count: int, pause_seconds: float) -> None:
    """Start a client that places orders and records each acknowledged one outside the machine."""
    statements = Path(f"/tmp/orders-{first}")
    one = "BEGIN; INSERT INTO orders VALUES ({0}); INSERT INTO items VALUES ({0}, REPEAT('x', 200)); COMMIT;"
    one += f" SELECT {{0}}; DO SLEEP({pause_seconds});\n"
    statements.write_text("".join(one.format(number) for number in range(first, first + count)))
    with statements.open() as given, Path("/outside/acknowledged").open("a") as noted:
        subprocess.Popen(["mariadb", "--unbuffered", "--skip-column-names", "shop"], stdin=given, stdout=noted)


def back_up() -> None:
    Repository(SETTINGS).ensure()
    make.create_backup(NODE, SETTINGS, "", "test", lambda _line: None)


def ship() -> dict[str, object]:
    return binary_logs.ship(NODE.name, Repository(SETTINGS), BackupState(NODE))


def gap() -> bool:
    return BackupState(NODE).has_log_gap()


def restored(statement: str) -> str:
    """Restore the latest state from the repository and run a query on it."""
    store = Repository(SETTINGS)
    with restore.restored_server(
        NODE, store, restore.select_backup(store, "", LATEST), LATEST, lambda _line: None
    ) as database:
        return database.ask(statement)


if __name__ == "__main__":
    run_command(["install", "-d", "-o", "mysql", "/run/mysqld"], 60)
    curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    run_command(["openssl", "req", "-x509", *curve, "-nodes", "-subj", "/CN=power", "-keyout", KEY, "-out", KEY], 60)
    run_command(["chown", "mysql", KEY], 60)
    Path("/etc/mysql/conf.d/tls.cnf").write_text(f"[mysqld]\nssl_key={KEY}\nssl_cert={KEY}\n[sst]\nssl-mode=DISABLED\n")
    DIRECTORY.default.mkdir(parents=True)
    for line in sys.stdin:
        function, *arguments = json.loads(line)
        try:
            answer = {"result": globals()[function](*arguments)}
        except Exception:
            answer = {"error": traceback.format_exc()}
        print(json.dumps(answer), flush=True)
