# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the page cache. While a node is drained, the others copy requested pages from it."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import ServiceHooks
from trivet.node.specs.cache import BACKEND

# No `used_in`: the health check after the node update waits for the cache.
HOOKS = ServiceHooks(drained_in=(BACKEND.name,))
