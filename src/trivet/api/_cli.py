# SPDX-License-Identifier: GPL-3.0-or-later
"""Names that only the command line uses: parsers, labels, and the entry points of hidden commands."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from trivet.api._lazy import LazyModule

if TYPE_CHECKING:
    from trivet.changes.deploy import WHAT_HAPPENS as DEPLOY_STEPS
    from trivet.changes.rollout.rotations import raise_if_refused
    from trivet.changes.run.lease import run_owner
    from trivet.changes.scaling.plan import STEP_DESCRIPTIONS as SCALING_STEPS
    from trivet.changes.scaling.plan import machine_of
    from trivet.changes.sync.dumps import is_production
    from trivet.changes.sync.keys import parse_keys
    from trivet.chaos import Scenario, ScenarioResult, require_lab
    from trivet.chaos.events import (
        FaultReverted,
        Injecting,
        ManualRepair,
        ScenarioFinished,
        ScenarioStarted,
        SuiteMessage,
    )
    from trivet.chaos.table import COLUMNS, cells
    from trivet.metrics.formatting import ROUTE_COLUMNS, amount, describe_statement, period, route_cells
    from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
    from trivet.operations.guard.inputs import networks_in_list
    from trivet.operations.integration import acting_person, grid_command, qualified_branch, serve_auto_resume
    from trivet.operations.load import describe_removed
    from trivet.operations.load_test import REQUEST_TIMEOUT_SECONDS
    from trivet.operations.local_login import allow_local_login
    from trivet.operations.magento import CRYPT_KEY
    from trivet.operations.mail import relay_user, relay_variables
    from trivet.operations.new_inventory import is_path_in_use
    from trivet.operations.projects import load_user_environment
    from trivet.operations.provisioning import (
        NETWORK,
        VOLUME_GB,
        check_request,
        has_token,
        load_existing_inventory,
        store_credentials,
        validate_token,
    )
    from trivet.operations.push import receive_from_hook
    from trivet.operations.recover import SERVICES as RECOVERABLE_SERVICES
    from trivet.operations.runs import SHOWN_RUNS
    from trivet.operations.search_package import build_search_package, search_build_directory
    from trivet.probe.arguments import resolve_mix
    from trivet.probe.workloads import CONTRACTS, get_workload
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
    "FaultReverted",
    "Injecting",
    "ManualRepair",
    "Scenario",
    "ScenarioFinished",
    "ScenarioResult",
    "ScenarioStarted",
    "SuiteMessage",
    "acting_person",
    "allow_local_login",
    "amount",
    "blocked_port",
    "build_search_package",
    "cells",
    "check_request",
    "describe_removed",
    "describe_statement",
    "get_workload",
    "grid_command",
    "has_token",
    "is_path_in_use",
    "is_production",
    "load_existing_inventory",
    "load_user_environment",
    "machine_of",
    "networks_in_list",
    "parse_keys",
    "period",
    "qualified_branch",
    "raise_if_refused",
    "receive_from_hook",
    "relay_user",
    "relay_variables",
    "require_lab",
    "resolve_mix",
    "route_cells",
    "run_owner",
    "search_build_directory",
    "serve_auto_resume",
    "store_credentials",
    "validate_token",
]

sys.modules[__name__].__class__ = LazyModule
