# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for nginx and PHP-FPM."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults

FAULTS = Faults(
    daemons=(
        Daemon("nginx", "nginx", "nginx.service", goal=NO_FAILURE),
        Daemon("php-fpm", "PHP-FPM", "php*-fpm.service", goal=NO_FAILURE),
    )
)
