# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for Solr. A drained node gives up Solr by itself; the drain waits until no proxy uses it."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import ServiceHooks
from trivet.node.specs.solr import BACKEND

HOOKS = ServiceHooks(drained_in=(BACKEND.name,))
