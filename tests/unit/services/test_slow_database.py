# SPDX-License-Identifier: GPL-3.0-or-later
"""The only MariaDB of an environment is killed when it hangs, but not when it is slow."""

from __future__ import annotations

import pytest

from trivet.node.common import command
from trivet.node.services.database import repair


@pytest.mark.parametrize(
    ("client", "expected"), [("sleep 0.1", []), ("exit 1", []), ("exec sleep 30", ["kill", "restart"])]
)
def test_only_a_server_that_does_not_respond_is_killed(monkeypatch, client, expected):
    verbs = []

    def run_command(argv, seconds):
        return verbs.append(argv[1]) if argv[0] == "systemctl" else command.run_command(argv, seconds)

    monkeypatch.setattr(repair, "run_command", run_command)
    monkeypatch.setattr(repair, "CLIENT", ("sh", "-c", client))
    monkeypatch.setattr(repair, "CONFIRM_SECONDS", 30 if not expected else 0.2)
    repair.REPAIR.acts[repair.KILL_IF_HUNG]((), None, {})
    assert verbs == expected
