# SPDX-License-Identifier: GPL-3.0-or-later
"""Three members of Galera with the role's settings, on machines whose power can be cut."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.power.machine import Machine, network, within
from tests.templates.conftest import Environment
from trivet.containers.shell import run
from trivet.node.health.config import NODE_FILE, Member
from trivet.node.services.database.election import MemberReport, Outcome, can_auto_recover, elect

SMALL = {"database_buffer_pool_mib": 32, "database_gcache_mib": 16, "database_redo_log_mib": 16}
SHOP = """
GRANT BINLOG MONITOR, LOCK TABLES, PROCESS, RELOAD ON *.* TO mysql@localhost;
CREATE DATABASE shop;
CREATE TABLE shop.orders (id BIGINT PRIMARY KEY);
CREATE TABLE shop.items (id BIGINT PRIMARY KEY, text TEXT);
"""
ORDERS = "SELECT id FROM shop.orders JOIN shop.items USING (id)"
CLIENTS, ORDERS_OF_A_CLIENT = 4, 2000
BY_ITSELF_SECONDS = 60.0
"""How long the healer waits for members of a saved view to find each other."""
START_SECONDS = 400.0
POLL_SECONDS = 1.5


@dataclass
class Cluster:
    """The members, and the orders acknowledged to their clients."""

    folder: Path
    members: list[Member]
    machines: list[Machine]

    def each(self, function: str, *arguments: object, of: Sequence[Machine] = ()) -> list[Any]:
        """Call a function on all machines, or on those given, in parallel."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda machine: machine.ask(function, *arguments), of or self.machines))

    def power_on(self) -> None:
        """Start all machines, but not MariaDB."""
        for machine in self.machines:
            machine.power_on()

    def form(self) -> None:
        """Create a new cluster with an empty shop."""
        self.power_on()
        self.each("install")
        self.machines[0].ask("start", "--wsrep-new-cluster")
        self._join(self.machines[:1])
        self.machines[0].ask("sql", SHOP)
        self._join(self.machines)

    def recover(self, *, by_election: bool) -> str:
        """Start all members and return how the primary component was restored.

        Args:
            by_election: Force an election, as when the members of the saved view do not find each other.
        """
        if not by_election and can_auto_recover(self.members, self._reports()):
            self.each("start")
            end = time.monotonic() + BY_ITSELF_SECONDS
            while time.monotonic() < end:
                if any(report.primary or report.transfer for report in self._reports().values()):
                    self._join(self.machines)
                    return "by itself"
                time.sleep(POLL_SECONDS)
        self.elect()
        self._join(self.machines)
        return "by election"

    def elect(self) -> Machine:
        """Hold an election and bootstrap the primary component on the winner."""
        self.each("settle")
        election = elect(self.members, self._reports())
        assert election.outcome is Outcome.ELECTED, f"{election.reason}\n{election.evidence}"
        winner = [machine for machine in self.machines if election.acts(machine.name)]
        self.each("bootstrap", of=winner)
        self._join(winner)
        return winner[0]

    def _reports(self) -> dict[str, MemberReport]:
        return {report["node"]: MemberReport.from_dict(report) for report in self.each("report")}

    def _join(self, machines: Sequence[Machine]) -> None:
        """Restart stopped members repeatedly, as systemd does, until all are synced."""
        end = time.monotonic() + START_SECONDS
        while True:
            reports = self.each("report", of=machines)
            if all(report["synced"] for report in reports):
                self.each("started", of=machines)
                return
            assert time.monotonic() < end, f"see the logs in {self.folder / 'outside'}: {reports}"
            for machine, report in zip(machines, reports, strict=True):
                # As the healer does: after a failed transfer, a member keeps running outside the cluster.
                if report["component"] == "Disconnected" and not report["transfer"] and machines[1:]:
                    machine.ask("kill")
            if down := [machine for machine, report in zip(machines, reports, strict=True) if report["down"]]:
                self.each("start", of=down)
            time.sleep(POLL_SECONDS)

    def order(self, writer: Machine) -> None:
        """Start clients that place orders, and wait until the first ones are acknowledged."""
        before, first = len(self.acknowledged()), time.time_ns() // 1000
        for client in range(CLIENTS):
            writer.ask("order", first + client * ORDERS_OF_A_CLIENT, ORDERS_OF_A_CLIENT, 0.01)
        end = time.monotonic() + START_SECONDS
        while len(self.acknowledged()) < before + CLIENTS:
            assert time.monotonic() < end, "no order was acknowledged"
            time.sleep(0.05)

    def acknowledged(self) -> set[str]:
        """Return all orders whose commit was acknowledged to a client."""
        path = self.folder / "outside" / "acknowledged"
        return set(path.read_text().split()) if path.exists() else set()

    def orders(self) -> list[set[str]]:
        """Return the complete orders on each member."""
        return [set(rows.split()) for rows in self.each("sql", f"SET wsrep_sync_wait = 1; {ORDERS}")]


@contextlib.contextmanager
def cluster_in(folder: Path, environment: Environment, debian: Path, **settings: object) -> Iterator[Cluster]:
    """Yield a powered-off cluster that uses the disks in the directory.

    Args:
        settings: variables of the role.
    """
    members = [Member(name, number, environment.address(name)) for number, name in enumerate(environment.nodes, 1)]
    nodes = [{"name": member.name, "id": member.node_id, "address": member.address} for member in members]
    with contextlib.ExitStack() as stack:
        switch = stack.enter_context(network())
        run(within(switch, "ip link add switch up type bridge"))
        machines = []
        for member, node in zip(members, nodes, strict=True):
            own, port = stack.enter_context(network()), f"port{member.node_id}"
            run(within(switch, f"ip link add {port} up master switch type veth peer name eth0 netns {own}"))
            run(within(own, f"ip address add {member.address}/24 dev eth0; ip link set eth0 up"))
            written = environment.written("database", member.name, **{"backup_enabled": True, **SMALL, **settings})
            files = {path: file.content for path, file in written.items()}
            files["/etc/hosts"] = "127.0.0.1 localhost\n"
            files[str(NODE_FILE)] = json.dumps({**node, "environment": "power", "interface": "eth0", "nodes": nodes})
            machines.append(Machine(folder / member.name, debian, files, own))
            stack.callback(machines[-1].end)
        yield Cluster(folder, members, machines)
