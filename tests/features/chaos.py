# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the chaos tests on the lab with every feature: ``python -m tests.features.chaos [ARGUMENT…]``.

The arguments are those of ``trivet test chaos``. The lab is kept, so that a later run can take further scenarios.
Remove it with ``trivet lab down features``.
"""

from __future__ import annotations

import subprocess
import sys

from tests.features.lab import running

if __name__ == "__main__":
    with running() as lab:
        sys.exit(subprocess.run(["trivet", "test", "chaos", lab.name, "--yes", *sys.argv[1:]]).returncode)
