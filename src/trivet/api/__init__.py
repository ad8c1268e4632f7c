# SPDX-License-Identifier: GPL-3.0-or-later
"""The Python API: everything that the command line can do. See docs/reference/python.md.

Expected failures raise :class:`trivet.errors.TrivetError`. Arguments and results are in :mod:`trivet.api.types`.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from trivet.api._deprecated import DeprecatedModules
from trivet.api._lazy import LazyModule

if TYPE_CHECKING:
    from trivet.api.application import Crons, LogReader, Magento, Variables
    from trivet.api.data import Database, Mounts
    from trivet.api.environment import Environment
    from trivet.api.export import Exports
    from trivet.api.grid import Branch, Grid
    from trivet.api.guard import Guard
    from trivet.api.integrity import Integrity
    from trivet.api.lab import Lab
    from trivet.api.monitoring import Cache, Metrics
    from trivet.api.previews import Previews
    from trivet.chaos import run_chaos
    from trivet.chaos import select_scenarios as chaos_scenarios
    from trivet.machines.ansible import PlaybookEvent, known_environments, load_environment
    from trivet.operations.agents import pause, resume
    from trivet.operations.builds import build_release, clear_build_cache, prepare_for_builds
    from trivet.operations.clean import clean, left_behind
    from trivet.operations.converge import converge
    from trivet.operations.ddev import ddev_files, init_ddev
    from trivet.operations.events import events
    from trivet.operations.exclusive import run_exclusively
    from trivet.operations.load_test import measured, reported
    from trivet.operations.new_inventory import create_inventory
    from trivet.operations.probe import measure_capacity, run_probe
    from trivet.operations.projects import check_project, init_project, inventory_settings, recipe_files
    from trivet.operations.provisioning import ProviderCatalog
    from trivet.operations.recover import plan as plan_recovery
    from trivet.operations.recover import recover
    from trivet.operations.runs import run_details, runs
    from trivet.operations.tunnel import Tunnel
    from trivet.release.build import BuildSettings, Release, Tree, tree_of_directory
    from trivet.release.project import Project, ProjectFinding
    from trivet.version import trivet_version

__all__ = [
    "Branch",
    "BuildSettings",
    "Cache",
    "Crons",
    "Database",
    "Environment",
    "Exports",
    "Grid",
    "Guard",
    "Integrity",
    "Lab",
    "LogReader",
    "Magento",
    "Metrics",
    "Mounts",
    "PlaybookEvent",
    "Previews",
    "Project",
    "ProjectFinding",
    "ProviderCatalog",
    "Release",
    "Tree",
    "Tunnel",
    "Variables",
    "build_release",
    "chaos_scenarios",
    "check_project",
    "clean",
    "clear_build_cache",
    "converge",
    "create_inventory",
    "ddev_files",
    "events",
    "init_ddev",
    "init_project",
    "inventory_settings",
    "known_environments",
    "left_behind",
    "load_environment",
    "measure_capacity",
    "measured",
    "pause",
    "plan_recovery",
    "prepare_for_builds",
    "recipe_files",
    "recover",
    "reported",
    "resume",
    "run_chaos",
    "run_details",
    "run_exclusively",
    "run_probe",
    "runs",
    "tree_of_directory",
    "trivet_version",
]

sys.modules[__name__].__class__ = LazyModule
sys.meta_path.append(DeprecatedModules())
