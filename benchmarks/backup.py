#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure backups of a large shop under load, compared with plain `mariadb-backup` and `restic`.

    .venv/bin/python benchmarks/backup.py LAB [MIB] [FILES]

LAB is a converged lab with backups enabled (`trivet lab up LAB --grid`). MIB of rows (default 2048) and FILES files
(default 20,000) are added to the demo shop. While the probe places orders, Trivet takes a first backup, and a second
one after a tenth of the rows has changed. After each, the two programs take the same backup directly: on the same
node, under the same load, into a separate repository on the same machine. Prints JSON.
"""

from __future__ import annotations

import json
import shlex
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from trivet.api import measured
from trivet.changes.backup.backups import create
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.results import ResultKind, machine_info, save_results

RATE = 35.0
ROWS_A_MIB = 2_600
"""A row has about 400 bytes."""
ROWS_AT_ONCE = 100_000
FILE_BYTES = 8_192
LONG_SECONDS = 3600.0
MIB = 2**20
BARE = """set -o pipefail
summary() { tail -n 1 | python3 -c 'import json, sys; print(json.load(sys.stdin)["data_added"])'; }
restic cat config >/dev/null 2>&1 || restic init >/dev/null
mariadb-backup --backup --stream=mbstream --user=root --target-dir=/var/tmp 2>/var/tmp/mariadb-backup.log |
  restic backup --json --stdin --stdin-filename database | summary
restic backup --json --ignore-inode --ignore-ctime /srv/shared | summary
"""


def log(line: str) -> None:
    """Print a progress line."""
    print(f"{time.strftime('%H:%M:%S')} {line}", file=sys.stderr, flush=True)


@dataclass(frozen=True)
class BackupResult:
    """The result of a backup by Trivet or by the plain programs.

    Attributes:
        added: Bytes added to the repository.
    """

    node: str
    seconds: float
    added: int


class Bench:
    """Runs the benchmark's steps on the lab."""

    def __init__(self, environment: Environment, nodes: Nodes) -> None:
        self._environment = environment
        self._nodes = nodes

    def run(self, node: Node, script: str) -> str:
        """Run a script as root on a node and return its output."""
        result = self._nodes.run(node, ["bash", "-ec", script], LONG_SECONDS)
        assert result.code == 0, result.error or result.output
        return result.output

    def fill(self, mib: int, files: int) -> None:
        """Create ``mib`` MiB of rows and ``files`` files."""
        node = self._environment.nodes[0]
        self.run(
            node, "mariadb store -e 'CREATE TABLE IF NOT EXISTS ballast (id INT PRIMARY KEY, a CHAR(255), b CHAR(96))'"
        )
        for begin in range(1, mib * ROWS_A_MIB, ROWS_AT_ONCE):
            rows = (
                f"SELECT seq, REPEAT(MD5(seq), 7), REPEAT(MD5(-seq), 3) FROM seq_{begin}_to_{begin + ROWS_AT_ONCE - 1}"
            )
            self.run(node, f"mariadb store -e 'REPLACE INTO ballast {rows}'")
        folder = "/srv/shared/pub/media/ballast"
        self.run(
            node,
            f"mkdir -p {folder}; cd {folder}; for n in $(seq {files}); do head -c {FILE_BYTES} /dev/urandom >$n; done",
        )
        self.upload_binlogs()

    def change(self, mib: int) -> None:
        """Change a tenth of the rows."""
        for begin in range(1, mib * ROWS_A_MIB // 10, ROWS_AT_ONCE):
            rows = f"id BETWEEN {begin} AND {begin + ROWS_AT_ONCE - 1}"
            self.run(self._environment.nodes[0], f"mariadb store -e 'UPDATE ballast SET a = MD5(id + 1) WHERE {rows}'")
        self.upload_binlogs()

    def upload_binlogs(self) -> None:
        """Upload the binary logs now, so that their upload does not overlap a measurement."""
        for node in self._environment.nodes:
            self.run(node, "systemctl start trivet-binlog")

    def trivet(self) -> BackupResult:
        """Take a backup with Trivet."""
        backup = create(self._environment, "", anywhere=False, log=lambda node, text: log(f"{node}: {text}"))
        return BackupResult(backup.node, backup.ended - backup.began, backup.database.added + backup.files.added)

    def bare(self, name: str) -> BackupResult:
        """Take a backup with the plain programs on a node, into a separate repository."""
        node = self._environment.node(name)
        settings = json.loads(self.run(node, "cat /etc/trivet/backup.json"))
        variables = {
            **settings["variables"],
            "RESTIC_REPOSITORY": f"{settings['repository'].rstrip('/')}/bare",
            "RESTIC_PASSWORD": "bare",
            "RESTIC_CACHE_DIR": "/var/tmp/bare",
        }
        exports = "\n".join(f"export {key}={shlex.quote(value)}" for key, value in variables.items())
        options = " ".join(f"--option {shlex.quote(option)}" for option in settings["options"])
        started = time.monotonic()
        added = self.run(node, f'{exports}\nrestic() {{ command restic {options} "$@"; }}\n{BARE}')
        return BackupResult(name, time.monotonic() - started, sum(map(int, added.split())))

    def held_back_ms(self) -> float:
        """Return how long Galera's flow control has paused writes since the nodes started."""
        query = "mariadb -N -e \"SHOW STATUS LIKE 'wsrep_flow_control_paused_ns'\" | cut -f2"
        return max(int(self.run(node, query)) for node in self._environment.nodes) / 1e6

    def figures(self, name: str, work: Callable[[], BackupResult]) -> tuple[BackupResult, dict[str, float]]:
        """Take a backup under load, and return it with its measurements."""
        held = self.held_back_ms()
        report, backup = measured(self._environment, RATE, lambda _listener: work())
        log(f"{name}: {backup.seconds:.0f} s on {backup.node}")
        before, during = (report.phases[phase].latency_ms.p99 for phase in ("before", "during"))
        return backup, {
            f"{name}_seconds": round(backup.seconds, 1),
            f"{name}_added_mib": round(backup.added / MIB),
            f"{name}_requests": report.total.requests,
            f"{name}_failed": report.total.failures,
            f"{name}_p99_before_ms": round(before),
            f"{name}_p99_during_ms": round(during),
            f"{name}_p99_ratio": round(during / before, 2),
            f"{name}_held_back_ms": round(self.held_back_ms() - held),
        }


def main(lab: str, mib: int = 2048, files: int = 20_000) -> None:
    """Run the benchmark and print the results."""
    environment = load_environment(lab)
    with Nodes(environment) as nodes:
        bench = Bench(environment, nodes)
        log(f"filling {lab}: {mib} MiB of rows, {files} files")
        bench.fill(mib, files)
        results: dict[str, float] = {"database_mib": mib, "files": files}
        for name in ("first", "next"):
            backup, ours = bench.figures(name, bench.trivet)
            bare, theirs = bench.figures(f"{name}_bare", partial(bench.bare, backup.node))
            results |= {**ours, **theirs, f"{name}_times_bare": round(backup.seconds / bare.seconds, 2)}
            if name == "first":
                bench.change(mib)
    save_results(ResultKind.BACKUP, results)
    print(json.dumps({"machine": machine_info(), **results}, indent=2))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:4]))
