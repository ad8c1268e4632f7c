# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for the node agent."""

from __future__ import annotations

from trivet.chaos.faults.kinds import Daemon, Faults

FAULTS = Faults(daemons=(Daemon("agent", "the agent", "trivet-agent.service"),))
