# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors shown to the operator: what failed, where, and what to do next."""

from __future__ import annotations


class TrivetError(Exception):
    """An error that stops a command and is shown to the operator.

    Args:
        message: One sentence that names the file and key, or the node and service, at fault.
        next_command: A command that shows details or fixes the problem, if there is one.
    """

    exit_code = 2

    def __init__(self, message: str, next_command: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.next_command = next_command


class InputError(TrivetError):
    """The input is invalid. Nothing was changed."""


class GridError(TrivetError):
    """A lab or grid could not be created, reached or removed."""


class BuildError(TrivetError):
    """A release could not be built, or differs from what was built. Nothing else was changed."""

    exit_code = 1


class RemoteError(TrivetError):
    """A node could not be reached, or a command on it failed."""


class PlaybookError(TrivetError):
    """A playbook failed on at least one node."""


class ChangeHalted(TrivetError):
    """A change halted before it finished. The journal records where, and how to continue."""


class ChangeStopped(TrivetError):
    """A change was stopped on request, at a safe point."""

    exit_code = 130


class LeaseHeld(TrivetError):
    """Another process holds the environment's lease."""


class NotBroken(TrivetError):
    """A chaos scenario's fault had no effect, so its result would be meaningless."""


class ChaosHalted(TrivetError):
    """A lab is unhealthy before or after a chaos scenario, so further results would be meaningless."""


class ChaosStopped(TrivetError):
    """The chaos tests were stopped, and their faults were reverted."""

    exit_code = 130


# Deprecated aliases, which existing programs may still catch.
LabError = GridError
RotationHalted = ScalingHalted = ChangeHalted
RotationStopped = ScalingStopped = ChangeStopped
