# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploy an application release to all nodes while they keep serving traffic.

The steps are listed in ``plan``. A failure before the *record* step is invisible to users and is undone automatically.
From then on, the operator must resume the deploy (``--resume``) or revert it (``trivet rollback``).
"""

from __future__ import annotations

from trivet.changes.deploy.deploys import Deploys
from trivet.changes.deploy.plan import WHAT_HAPPENS, DeployPlan, DeployStep
from trivet.changes.deploy.run import DeployReport
from trivet.changes.deploy.source import Source

__all__ = ["WHAT_HAPPENS", "DeployPlan", "DeployReport", "DeployStep", "Deploys", "Source"]
