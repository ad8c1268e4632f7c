# SPDX-License-Identifier: GPL-3.0-or-later
"""Run chaos tests on a local lab, and write the results as JSON and Markdown."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.changes.rollout.services.gateway import GatewayMove
from trivet.changes.run.directories import environment_directory
from trivet.changes.run.events import Listener, ignore_event
from trivet.chaos import table
from trivet.chaos.dependencies import Dependencies
from trivet.chaos.injector import LabFaultInjector
from trivet.chaos.lab_guard import require_lab
from trivet.chaos.load import ProbeLoad
from trivet.chaos.observer import LabObserver
from trivet.chaos.record import FaultRecord
from trivet.chaos.result import ScenarioResult
from trivet.chaos.scenario import Scenario
from trivet.chaos.scenario_run import Suite
from trivet.chaos.scenarios import catalogue
from trivet.errors import LeaseHeld, RemoteError
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.probe import base_urls
from trivet.results import ResultKind, save_results

OWNER = "chaos"
"""The owner recorded when a gateway address is moved back to its home node."""
REPAIR_OWNER_PREFIX = "agent@"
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
    listener: Listener = ignore_event,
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
    state = require_lab(environment)
    directory = environment_directory(environment.label) / "chaos"
    path = (output or directory / "scenarios.json").with_suffix(".json")
    earlier_rows = table.read_rows(path)
    order = [scenario.name for scenario in catalogue()]
    rows: list[ScenarioResult] = []
    markdown_path = path.with_suffix(".md")
    record = FaultRecord(state.directory)
    with record.lock(), Nodes(environment) as nodes:
        urls = base_urls(environment.public_addresses, environment.domain)

        def load(name: str) -> ProbeLoad:
            events = directory / f"{time.strftime('%Y%m%d-%H%M%S')}-{name}.jsonl"
            return ProbeLoad(environment, urls, rate, events, contract)

        suite = Suite(environment.label, _build_dependencies(state, urls, nodes, record, load), listener)
        suite.revert_leftover_fault()
        _require_no_running_change(nodes)
        for row in suite.run(scenarios):
            rows.append(row)
            markdown_path = table.write(path, table.merge_results(earlier_rows, rows, order), state.name)
    save_results(ResultKind.CHAOS, {"rate_per_second": rate, "rows": [row.to_dict() for row in rows]})
    return ChaosReport(tuple(rows), path, markdown_path)


def _build_dependencies(
    state: LabState, urls: tuple[str, ...], nodes: Nodes, record: FaultRecord, load: Callable[[str], ProbeLoad]
) -> Dependencies:
    environment = nodes.environment
    return Dependencies(
        ground=LabFaultInjector(state, environment.terms),
        homes={url: node.name for url, node in zip(urls, environment.nodes, strict=True)},
        eyes=lambda: LabObserver(nodes),
        load=load,
        record=record,
        come_home=GatewayMove(nodes, OWNER, lambda _message: None).bring_home,
    )


def _require_no_running_change(nodes: Nodes) -> None:
    """Raise LeaseHeld if a change other than an automatic repair is running.

    Unreachable nodes are skipped, because the first scenario waits for a healthy lab anyway.
    """
    for node in nodes.environment.nodes:
        try:
            lease = nodes.agent(node, "lease", "show")["lease"]
        except RemoteError:
            continue
        if lease and not str(lease["owner"]).startswith(REPAIR_OWNER_PREFIX):
            raise LeaseHeld(f"{lease['owner']} holds the lease on {node.name} for: {lease['purpose']}")
