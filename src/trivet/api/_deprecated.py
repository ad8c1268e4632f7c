# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the former submodules of ``trivet.api`` importable, such as ``trivet.api.changes``."""

from __future__ import annotations

import importlib.util
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

SOURCES = {
    "backups": "operations.backups changes.backup.restore changes.backup.backups node.services.backup.catalogue",
    "changes": "changes.rollout.rotations changes.rollout.change changes.rollout.plan changes.run.events"
    " changes.scaling operations.load_test api._cli",
    "chaos": "chaos chaos.events chaos.table",
    "deploy": "operations.deploy changes.deploy changes.deploy.source release.build",
    "doctor": "operations.doctor machines.doctor",
    "dumps": "changes.sync.dumps",
    "inside": "machines.app_access.application machines.app_access.crons machines.app_access.logs",
    "labs": "machines.lab machines.ansible containers.machine",
    "measure": "operations.load_test",
    "metrics": "operations.metrics metrics.formatting",
    "probes": "operations.load_test operations.probe probe.workloads results api._cli",
    "renting": "operations.provisioning",
    "shop": "operations.demo_project",
    "sync": "operations.sync",
    "verdict": "node.status.assess node.health.findings",
}
"""Maps each former submodule to the modules that now define its names. Unlisted ones moved to ``trivet.operations``."""
RENAMED = {
    "activities": "listed=list_activities",
    "agents": "AgentsAnswer=AgentsResult",
    "alerts": "alert_of_grid=send_grid_alert",
    "backups": "Aim=RestoreScope Proof=Verification Wish=RestoreTarget forget=delete listed=list_backups"
    " prove=verify_backup prove_next=verify_next_backup",
    "builds": "application_named=select_application",
    "cache": "Copy=CachedCopy Explanation=CacheExplanation page_address=normalize_url",
    "changes": "LeaseTold=LeaseEvent ProbeBegan=ProbeStarted ProbeSeen=ProbeProgress RunBegan=RunStarted"
    " StepBegan=StepStarted refuse=raise_if_refused ROTATION_STEPS=STEP_DESCRIPTIONS",
    "chaos": "Mending=ManualRepair Row=ScenarioResult RowMade=ScenarioFinished ScenarioBegan=ScenarioStarted"
    " SuiteNoted=SuiteMessage Undone=FaultReverted chosen=select_scenarios lab_of=require_lab",
    "clean": "LeftFlag=StaleFlag Leftovers=StaleFlags refuse=check_removable",
    "deploy": "PATIENCE_SECONDS=DEPLOY_TIMEOUT_SECONDS Ready=PlannedDeploy planned=build_and_plan_checked"
    " ready=build_and_plan release_store=release_store",
    "dumps": "DefinersRemoved=DefinerFilter plain=decompressed",
    "events": "event_text=format_event",
    "inside": "Inside=ApplicationClient crons=list_crons enter=connect_to_application"
    " first=first_reachable_node login=login_command",
    "integration": "acting=record_activity begin_branch=create_git_branch described=describe_environment"
    " here=local_integration integration_here=local_integration_as located=locate_environment"
    " merged=merge_branch named=resolve_branch passed_on=grid_command project_of=resolve_project"
    " refuse_branch=check_branch_name serve_waker=serve_auto_resume",
    "magento": "VARIABLE=CRYPT_KEY Address=BaseUrl Keys=EncryptionKeys given_keys=parse_keys",
    "mail": "Sent=SentMail keep_password=store_password",
    "measure": "at_entrances=probe_settings_for",
    "metrics": "statement_told=describe_statement",
    "new_inventory": "Kind=EnvironmentKind Rented=ProviderSettings Answers=InventoryRequest is_taken=is_path_in_use"
    " files_of=inventory_files",
    "probes": "PATIENCE_SECONDS=REQUEST_TIMEOUT_SECONDS at_entrances=probe_settings_for climb=ramp_up"
    " contract_named=get_workload customers=summarize_probe mix_of=resolve_mix"
    " leave_result=save_results",
    "push": "ClientGone=ClientDisconnected",
    "recover": "services=selected_services order=repair_command",
    "renting": "begun=load_existing_inventory check=check_request checked_token=validate_token"
    " keep_access=store_credentials rental_of=resources_for Market=ProviderCatalog"
    " Wish=ProvisionRequest",
    "shop": "shop_for=copy_demo_shop",
    "upload": "Uploaded=UploadResult",
    "verdict": "Verdict=HealthReport",
}
"""Maps each former submodule to its renamed attributes, as ``old=new`` pairs."""
PREFIX = "trivet.api."


class DeprecatedModules:
    """An import finder and loader for the former submodules. Python consults it only for modules that have no file."""

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """Return a module spec if ``name`` is a former submodule of ``trivet.api``, and None otherwise."""
        short = name.removeprefix(PREFIX)
        if short == name or not (short in SOURCES or importlib.util.find_spec(f"trivet.operations.{short}")):
            return None
        return ModuleSpec(name, self)  # type: ignore[arg-type]

    def create_module(self, _spec: ModuleSpec) -> None:
        """Return None, so that Python creates a default module object."""

    def exec_module(self, module: ModuleType) -> None:
        """Make the module look up each attribute in the modules that define it now."""
        short = module.__name__.removeprefix(PREFIX)

        def look_up(name: str) -> Any:
            sources = () if name.startswith("__") else SOURCES.get(short, f"operations.{short}").split()
            current = dict(pair.split("=") for pair in RENAMED.get(short, "").split()).get(name, name)
            for source in sources:
                if hasattr(source_module := importlib.import_module(f"trivet.{source}"), current):
                    return getattr(source_module, current)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        vars(module)["__getattr__"] = look_up
