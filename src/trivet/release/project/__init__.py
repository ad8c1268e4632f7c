# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and validate the Magento Cloud configuration files of a repository.

:func:`check` contacts no host and writes nothing. It reports all errors at once, each with its file, line and key.
"The platform" in this package means Magento Cloud and Platform.sh; each module cites the documentation it follows.
"""

from __future__ import annotations

from trivet.release.project.check import Project, check
from trivet.release.project.findings import ProjectFinding, Report

__all__ = ["Project", "ProjectFinding", "Report", "check"]
