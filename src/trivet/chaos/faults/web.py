# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for nginx and PHP-FPM."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.services.application.instance import CURRENT
from trivet.node.specs.application import INSTANCES, UNIT

ACTIVE_INSTANCE_UNIT = f"readlink {INSTANCES.default / CURRENT} | sed 's/.*/{UNIT}&.service/'"
"""After the first deploy, PHP-FPM runs in the unit of the active instance, and the packaged unit is stopped."""

FAULTS = Faults(
    daemons=(
        Daemon("nginx", "nginx", "nginx.service", goal=NO_FAILURE),
        Daemon("php-fpm", "PHP-FPM", "php*-fpm.service", goal=NO_FAILURE, preferred_unit=ACTIVE_INSTANCE_UNIT),
    )
)
