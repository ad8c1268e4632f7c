# SPDX-License-Identifier: GPL-3.0-or-later
"""Handle ``git push`` on the grid machine: authorization, target environment, queueing and the activity log.

Git itself receives the objects. Its ``pre-receive`` hook calls this package before any branch is updated.
"""

from __future__ import annotations
