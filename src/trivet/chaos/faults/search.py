# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for the search engine."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults

FAULTS = Faults(
    daemons=(
        Daemon("search", "the search engine", "opensearch.service elasticsearch.service", goal=NO_FAILURE, limit=300),
    )
)
