# SPDX-License-Identifier: GPL-3.0-or-later
"""Building blocks of health checks: facts, time-limited queries, findings and the desired state.

:mod:`trivet.node.services` builds on this package, and :mod:`trivet.node.status` on both. Standard library only.
"""
