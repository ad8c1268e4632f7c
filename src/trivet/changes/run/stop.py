# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator's request to stop a change."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True)
class StopRequest:
    """A request to stop a change, usually set by a signal handler.

    Attributes:
        by: who or what requested the stop; empty if there is no request.
        at_once: stop after the current step and leave the node as it is, instead of at the next safe point.
    """

    by: str = ""
    at_once: bool = False
