# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults of each service, defined as ``FAULTS`` in the module named after the service."""

from trivet.chaos.faults.kinds import Faults
from trivet.node.services.parts import parts

FAULTS = parts("faults", Faults, "trivet.chaos.faults.{folder}")
