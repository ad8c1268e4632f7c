#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups of a large shop under load, beside `mariadb-backup` and `restic` run bare.

    .venv/bin/python benchmarks/backup.py LAB [MIB] [FILES]

LAB is a converged lab with backups on (`trivet lab up LAB --grid`). It gets so many MiB of rows (2048) and so many
files (20,000) beside the demo shop. Then customers buy while a first backup is made, and a next one after a tenth of
the rows has changed. Each time the two programs then do the same by themselves, on the same node, into a store of
their own on the same machine, under the same load. Prints JSON.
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
"""Of some 400 bytes."""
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


def say(line: str) -> None:
    """Progress."""
    print(f"{time.strftime('%H:%M:%S')} {line}", file=sys.stderr, flush=True)


@dataclass(frozen=True)
class Made:
    """A backup, by whatever made it.

    Attributes:
        added: bytes that its store did not have.
    """

    node: str
    seconds: float
    added: int


class Bench:
    """The lab, and what is done to it."""

    def __init__(self, environment: Environment, nodes: Nodes) -> None:
        self._environment = environment
        self._nodes = nodes

    def run(self, node: Node, script: str) -> str:
        """What a script of a node's root says."""
        result = self._nodes.run(node, ["bash", "-ec", script], LONG_SECONDS)
        assert result.code == 0, result.error or result.output
        return result.output

    def fill(self, mib: int, files: int) -> None:
        """Have so many MiB of rows and so many files."""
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
        self.ship()

    def change(self, mib: int) -> None:
        """Change a tenth of the rows."""
        for begin in range(1, mib * ROWS_A_MIB // 10, ROWS_AT_ONCE):
            rows = f"id BETWEEN {begin} AND {begin + ROWS_AT_ONCE - 1}"
            self.run(self._environment.nodes[0], f"mariadb store -e 'UPDATE ballast SET a = MD5(id + 1) WHERE {rows}'")
        self.ship()

    def ship(self) -> None:
        """Have the binary logs in the store, which would go there beside what is measured."""
        for node in self._environment.nodes:
            self.run(node, "systemctl start trivet-binlog")

    def trivet(self) -> Made:
        """Have Trivet make a backup."""
        made = create(self._environment, "", anywhere=False, log=lambda node, text: say(f"{node}: {text}"))
        return Made(made.node, made.ended - made.began, made.database.added + made.files.added)

    def bare(self, name: str) -> Made:
        """Have the two programs make one on a node, beside Trivet's store."""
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
        began = time.monotonic()
        added = self.run(node, f'{exports}\nrestic() {{ command restic {options} "$@"; }}\n{BARE}')
        return Made(name, time.monotonic() - began, sum(map(int, added.split())))

    def held_back_ms(self) -> float:
        """For how long Galera's flow control has held writers back, since the nodes' start."""
        question = "mariadb -N -e \"SHOW STATUS LIKE 'wsrep_flow_control_paused_ns'\" | cut -f2"
        return max(int(self.run(node, question)) for node in self._environment.nodes) / 1e6

    def figures(self, name: str, work: Callable[[], Made]) -> tuple[Made, dict[str, float]]:
        """Of a backup that is made while customers buy."""
        held = self.held_back_ms()
        report, made = measured(self._environment, RATE, lambda _heard: work())
        say(f"{name}: {made.seconds:.0f} s on {made.node}")
        before, during = (report.phases[phase].latency_ms.p99 for phase in ("before", "during"))
        return made, {
            f"{name}_seconds": round(made.seconds, 1),
            f"{name}_added_mib": round(made.added / MIB),
            f"{name}_requests": report.total.requests,
            f"{name}_failed": report.total.failures,
            f"{name}_p99_before_ms": round(before),
            f"{name}_p99_during_ms": round(during),
            f"{name}_p99_ratio": round(during / before, 2),
            f"{name}_held_back_ms": round(self.held_back_ms() - held),
        }


def main(lab: str, mib: int = 2048, files: int = 20_000) -> None:
    """Run it."""
    environment = load_environment(lab)
    with Nodes(environment) as nodes:
        bench = Bench(environment, nodes)
        say(f"filling {lab}: {mib} MiB of rows, {files} files")
        bench.fill(mib, files)
        found: dict[str, float] = {"database_mib": mib, "files": files}
        for name in ("first", "next"):
            made, ours = bench.figures(name, bench.trivet)
            bare, theirs = bench.figures(f"{name}_bare", partial(bench.bare, made.node))
            found |= {**ours, **theirs, f"{name}_times_bare": round(made.seconds / bare.seconds, 2)}
            if name == "first":
                bench.change(mib)
    save_results(ResultKind.BACKUP, found)
    print(json.dumps({"machine": machine_info(), **found}, indent=2))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:4]))
