# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache in a node's turn. While it is drained the others copy the pages that they are asked for."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import ServiceHooks
from trivet.node.specs.cache import BACKEND

# No `used_in`: the verdict after a turn waits for the cache.
HOOKS = ServiceHooks(drained_in=(BACKEND.name,))
