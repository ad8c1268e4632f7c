# SPDX-License-Identifier: GPL-3.0-or-later
"""Run chaos tests on a local lab, and write the results as JSON and Markdown."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.changes.rollout.services.gateway import GatewayMove
from trivet.changes.run.directories import environment_directory
from trivet.changes.run.events import Listener, unheard
from trivet.chaos import table
from trivet.chaos.dependencies import Parts
from trivet.chaos.injector import LabGround
from trivet.chaos.lab_guard import lab_of
from trivet.chaos.load import ProbeLoad
from trivet.chaos.observer import LabEyes
from trivet.chaos.record import Record
from trivet.chaos.result import ScenarioResult
from trivet.chaos.scenario import Scenario
from trivet.chaos.scenarios import catalogue
from trivet.chaos.suite import Suite
from trivet.errors import LeaseHeld, RemoteError
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.probe import entrances
from trivet.results import ResultKind, leave

OWNER = "chaos"
"""The owner recorded when a gateway address is moved back to its home node."""
REPAIRS = "agent@"
"""Prefix of the lease owner during an agent's automatic repair."""


@dataclass(frozen=True, slots=True)
class ChaosReport:
    """The results of this run, and the files that merge them with those of earlier runs."""

    rows: tuple[ScenarioResult, ...]
    json: Path
    markdown: Path

    @property
    def ok(self) -> bool:
        """Whether every scenario met its goal or was skipped."""
        return all(row.ok for row in self.rows)


def run_chaos(
    environment: Environment,
    scenarios: Sequence[Scenario],
    *,
    rate: float = 50.0,
    contract: str | None = None,
    output: Path | None = None,
    listener: Listener = unheard,
) -> ChaosReport:
    """Run chaos scenarios on a lab, one at a time, under client load.

    The result files are updated after each scenario. They keep earlier results of other scenarios.

    Args:
        rate: requests per second.
        contract: the probe workload. None selects the one that the lab's application configures, or the demo.
        output: the JSON file. The Markdown table gets the same name with ``.md``. Default: the state directory.

    Raises:
        InputError: the environment is not a lab. Nothing was changed.
        LeaseHeld: another change is running on the lab.
        ChaosHalted: the lab is unhealthy before or after a scenario.
    """
    state = lab_of(environment)
    directory = environment_directory(environment.label) / "chaos"
    path = (output or directory / "scenarios.json").with_suffix(".json")
    earlier_rows = table.read_rows(path)
    order = [scenario.name for scenario in catalogue()]
    rows: list[ScenarioResult] = []
    markdown_path = path.with_suffix(".md")
    record = Record(state.directory)
    with record.lock(), Nodes(environment) as nodes:
        urls = entrances(environment.public_addresses, environment.domain)

        def load(name: str) -> ProbeLoad:
            events = directory / f"{time.strftime('%Y%m%d-%H%M%S')}-{name}.jsonl"
            return ProbeLoad(environment, urls, rate, events, contract)

        suite = Suite(environment.label, _parts(state, urls, nodes, record, load), listener)
        suite.undo_left()
        _refuse_changes(nodes)
        for row in suite.run(scenarios):
            rows.append(row)
            markdown_path = table.write(path, table.merged(earlier_rows, rows, order), state.name)
    leave(ResultKind.CHAOS, {"rate_per_second": rate, "rows": [row.to_dict() for row in rows]})
    return ChaosReport(tuple(rows), path, markdown_path)


def _parts(
    state: LabState, urls: tuple[str, ...], nodes: Nodes, record: Record, load: Callable[[str], ProbeLoad]
) -> Parts:
    environment = nodes.environment
    return Parts(
        ground=LabGround(state, environment.terms),
        homes={url: node.name for url, node in zip(urls, environment.nodes, strict=True)},
        eyes=lambda: LabEyes(nodes),
        load=load,
        record=record,
        come_home=GatewayMove(nodes, OWNER, lambda _message: None).bring_home,
    )


def _refuse_changes(nodes: Nodes) -> None:
    """Raise LeaseHeld if a change other than an automatic repair is running.

    Unreachable nodes are skipped, because the first scenario waits for a healthy lab anyway.
    """
    for node in nodes.environment.nodes:
        try:
            lease = nodes.agent(node, "lease", "show")["lease"]
        except RemoteError:
            continue
        if lease and not str(lease["owner"]).startswith(REPAIRS):
            raise LeaseHeld(f"{lease['owner']} holds the lease on {node.name} for: {lease['purpose']}")
