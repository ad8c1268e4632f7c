# SPDX-License-Identifier: GPL-3.0-or-later
"""Private to the command line: parsers, labels, and the entry points of hidden commands."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from trivet.api._lazy import LazyModule

if TYPE_CHECKING:
    from trivet.changes.deploy import WHAT_HAPPENS as DEPLOY_STEPS
    from trivet.changes.rollout.rotations import refuse
    from trivet.changes.run.lease import run_owner
    from trivet.changes.scaling.plan import WHAT_HAPPENS as SCALING_STEPS
    from trivet.changes.scaling.plan import machine_of
    from trivet.changes.sync.dumps import is_production
    from trivet.changes.sync.keys import given_keys
    from trivet.chaos import Scenario, ScenarioResult, lab_of
    from trivet.chaos.events import Injecting, ManualRepair, RowMade, ScenarioBegan, SuiteNoted, Undone
    from trivet.chaos.table import COLUMNS, cells
    from trivet.metrics.formatting import ROUTE_COLUMNS, amount, period, route_cells, statement_told
    from trivet.operations.deploy import PATIENCE_SECONDS as DEPLOY_TIMEOUT_SECONDS
    from trivet.operations.integration import acting_person, passed_on, qualified_branch, serve_waker
    from trivet.operations.load import describe_removed
    from trivet.operations.load_test import PATIENCE_SECONDS as REQUEST_TIMEOUT_SECONDS
    from trivet.operations.magento import VARIABLE as CRYPT_KEY
    from trivet.operations.mail import relay_user, relay_variables
    from trivet.operations.new_inventory import is_taken
    from trivet.operations.projects import own_environment
    from trivet.operations.provisioning import NETWORK, VOLUME_GB, begun, checked_token, has_token, keep_access
    from trivet.operations.provisioning import check as check_request
    from trivet.operations.push import receive_from_hook
    from trivet.operations.recover import SERVICES as RECOVERABLE_SERVICES
    from trivet.operations.runs import SHOWN_RUNS
    from trivet.probe.arguments import mix_of
    from trivet.probe.workloads import CONTRACTS, contract_named
    from trivet.probe.workloads import DEFAULT as DEFAULT_CONTRACT
    from trivet.probe.workloads.pages import PAGES
    from trivet.release.project.cleaning import FILE as RULES_FILE
    from trivet.release.runtime.mail import blocked_port

__all__ = [
    "COLUMNS",
    "CONTRACTS",
    "CRYPT_KEY",
    "DEFAULT_CONTRACT",
    "DEPLOY_STEPS",
    "DEPLOY_TIMEOUT_SECONDS",
    "NETWORK",
    "PAGES",
    "RECOVERABLE_SERVICES",
    "REQUEST_TIMEOUT_SECONDS",
    "ROUTE_COLUMNS",
    "RULES_FILE",
    "SCALING_STEPS",
    "SHOWN_RUNS",
    "VOLUME_GB",
    "Injecting",
    "ManualRepair",
    "RowMade",
    "Scenario",
    "ScenarioBegan",
    "ScenarioResult",
    "SuiteNoted",
    "Undone",
    "acting_person",
    "amount",
    "begun",
    "blocked_port",
    "cells",
    "check_request",
    "checked_token",
    "contract_named",
    "describe_removed",
    "given_keys",
    "has_token",
    "is_production",
    "is_taken",
    "keep_access",
    "lab_of",
    "machine_of",
    "mix_of",
    "own_environment",
    "passed_on",
    "period",
    "qualified_branch",
    "receive_from_hook",
    "refuse",
    "relay_user",
    "relay_variables",
    "route_cells",
    "run_owner",
    "serve_waker",
    "statement_told",
]

sys.modules[__name__].__class__ = LazyModule
