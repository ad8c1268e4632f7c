# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop MariaDB in any state. A server that gets SIGTERM while it starts may hang, and systemd never kills it."""

from __future__ import annotations

from trivet.node.common.command import run_command
from trivet.node.common.wait import wait_until
from trivet.node.services.database.collect import UNIT

START_GRACE_SECONDS = 60.0
"""Time for a start to end. A server that has started leaves its cluster cleanly, which stalls no write."""
KILL_GRACE_SECONDS = 10.0
"""Time for a server that has not finished starting to exit after SIGTERM."""
STOP_SECONDS = 900.0
"""Matches the unit's own stop timeout."""
STOP_POLL_SECONDS = 0.5
SYSTEMD_SECONDS = 30.0
POST_START_STATE = "start-post"
"""The server is ready and may have clients, while the unit still syncs its files."""
STARTING_STATES = ("start-pre", "start", POST_START_STATE)


def stop() -> None:
    """Stop the server and wait for it."""
    prepare_stop()
    run_command(["systemctl", "stop", UNIT], STOP_SECONDS)


def prepare_stop() -> bool:
    """Wait for a start in progress. Abort it if it takes too long, and return whether it was aborted.

    Only a server that is not ready yet is killed. It repeats its crash recovery or state transfer at the next start.
    """
    if wait_until(lambda: _unit_property("SubState") not in STARTING_STATES, START_GRACE_SECONDS, STOP_POLL_SECONDS):
        return False
    if _unit_property("SubState") == POST_START_STATE:
        return False
    run_command(["systemctl", "stop", "--no-block", UNIT], SYSTEMD_SECONDS)
    if not wait_until(_is_down, KILL_GRACE_SECONDS, STOP_POLL_SECONDS):
        run_command(["systemctl", "kill", "--signal=KILL", UNIT], SYSTEMD_SECONDS)
    return True


def _is_down() -> bool:
    return _unit_property("ActiveState") in ("inactive", "failed")


def _unit_property(name: str) -> str:
    return run_command(["systemctl", "show", f"--property={name}", "--value", UNIT], SYSTEMD_SECONDS).stdout.strip()
