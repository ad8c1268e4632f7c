# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults of all services, keyed by service name."""

from __future__ import annotations

from trivet.chaos.faults.kinds import Faults
from trivet.node.services.parts import parts

FAULTS = parts("faults", Faults, "trivet.chaos.faults.{folder}")
