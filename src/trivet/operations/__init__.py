# SPDX-License-Identifier: GPL-3.0-or-later
"""One module for each use case of ``trivet.api``. A module is imported when it is first used."""

from __future__ import annotations

import importlib
from types import ModuleType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from trivet.operations import (  # noqa: F401
        activities,
        agents,
        alerts,
        application,
        autoscale,
        backups,
        cache,
        clean,
        converge,
        deploy,
        doctor,
        events,
        load_test,
        mail,
        metrics,
        provisioning,
        recover,
        restore,
        rollout,
        runs,
        status,
        sync,
    )
else:

    def __getattr__(name: str) -> ModuleType:
        if name.startswith("_"):
            raise AttributeError(name)
        return importlib.import_module(f"{__name__}.{name}")
