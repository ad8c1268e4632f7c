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
    "deploy": "operations.deploy changes.deploy release.build",
    "doctor": "operations.doctor machines.doctor",
    "dumps": "changes.sync.dumps",
    "inside": "machines.app_access.application machines.app_access.crons machines.app_access.logs",
    "labs": "machines.lab machines.ansible containers.machine",
    "measure": "operations.load_test",
    "probes": "operations.load_test operations.probe probe.workloads api._cli",
    "renting": "operations.provisioning",
    "shop": "operations.demo_project",
    "sync": "operations.sync",
    "verdict": "node.status.assess node.health.findings",
}
"""The modules that now define each submodule's names. Unlisted submodules moved to ``trivet.operations``."""
RENAMED = {"renting.Market": "ProviderCatalog", "renting.Wish": "ProvisionRequest"}
PREFIX = "trivet.api."


class DeprecatedModules:
    """An import finder and loader. Python consults it only for modules that have no file."""

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """Accept the name of a former submodule."""
        short = name.removeprefix(PREFIX)
        if short == name or not (short in SOURCES or importlib.util.find_spec(f"trivet.operations.{short}")):
            return None
        return ModuleSpec(name, self)  # type: ignore[arg-type]

    def create_module(self, _spec: ModuleSpec) -> None:
        """Use a plain module."""

    def exec_module(self, module: ModuleType) -> None:
        """Make the module resolve each attribute from its sources."""
        short = module.__name__.removeprefix(PREFIX)

        def look_up(name: str) -> Any:
            sources = () if name.startswith("__") else SOURCES.get(short, f"operations.{short}").split()
            current = RENAMED.get(f"{short}.{name}", name)
            for source in sources:
                if hasattr(source_module := importlib.import_module(f"trivet.{source}"), current):
                    return getattr(source_module, current)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        vars(module)["__getattr__"] = look_up
