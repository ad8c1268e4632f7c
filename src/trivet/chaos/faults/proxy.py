# SPDX-License-Identifier: GPL-3.0-or-later
"""How HAProxy is broken."""

from __future__ import annotations

from trivet.chaos.faults.kinds import Daemon, Faults

FAULTS = Faults(daemons=(Daemon("haproxy", "HAProxy", "haproxy.service"),))
