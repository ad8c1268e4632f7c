# SPDX-License-Identifier: GPL-3.0-or-later
"""Shared setup: deterministic Hypothesis without deadlines, no fsync, and no access to a real cloud."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator

import pytest
from hypothesis import HealthCheck, settings

settings.register_profile("trivet", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("trivet")

# `nohup` and a shell's `&` make a program and its children ignore these signals.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGINT, signal.default_int_handler)

# Keep tests and their subprocesses away from Hetzner: this endpoint is rejected before any connection is made.
os.environ["HCLOUD_ENDPOINT"] = "nowhere"
os.environ.pop("HCLOUD_TOKEN", None)


@pytest.fixture(autouse=True, scope="session")
def no_waiting_for_disks() -> Iterator[None]:
    """Disable fsync, which would slow down the journals of thousands of tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "fsync", lambda descriptor: None)
        yield
