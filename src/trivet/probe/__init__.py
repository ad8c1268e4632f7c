# SPDX-License-Identifier: GPL-3.0-or-later
"""A load generator that measures whether an application stays available while its platform changes."""

from __future__ import annotations

from trivet.probe.background import BackgroundProbe
from trivet.probe.failures import FailureKind, ProbeError
from trivet.probe.probe import Probe
from trivet.probe.report import LiveStats, ProbeReport
from trivet.probe.settings import ProbeSettings
from trivet.probe.urls import base_urls

__all__ = [
    "BackgroundProbe",
    "FailureKind",
    "LiveStats",
    "Probe",
    "ProbeError",
    "ProbeReport",
    "ProbeSettings",
    "base_urls",
]
