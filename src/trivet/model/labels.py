# SPDX-License-Identifier: GPL-3.0-or-later
"""Display labels for step and state values. Journals and JSON output keep the values themselves."""

from __future__ import annotations

LABELS = {
    # Rollout steps
    "hand over": "switchover",
    "gateway": "move gateway",
    "gate": "readiness check",
    "soak": "stabilization",
    # Scaling steps
    "admit": "grant access",
    "enter": "add to HAProxy",
    "leave": "remove from HAProxy",
    "forget": "revoke access",
    "verdict": "health check",
    # Deploy steps
    "ship": "upload",
    "runtime": "install runtime",
    "ask": "check migrations",
    "static": "static content",
    "rest": "stop workers",
    "extend": "extend schema",
    "hold": "hold requests",
    "hook": "deploy hook",
    "take": "distribute files",
    "warm": "warm up",
    "record": "record release",
    "release": "resume requests",
    "work": "start workers",
    "retire": "clean up",
    # Restore and sync steps
    "exchange": "swap tables",
    "serve": "start services",
    # States of runs, steps and activities
    "broken off": "interrupted",
    "cut off": "interrupted",
    # States of branch environments
    "asleep": "paused",
    "making": "creating",
    # States of backups
    "proven": "verified",
    "not proven": "not verified",
}


def label(value: str) -> str:
    """Return the display label of a step or state value, or the value itself if it has none."""
    return LABELS.get(value, str(value))
