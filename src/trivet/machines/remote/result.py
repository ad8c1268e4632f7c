# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a command on a node."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.external import describe_exit

UNREACHABLE_EXIT_CODE = 255


@dataclass(frozen=True, slots=True)
class RemoteResult:
    """The exit code and output of a command on a node. Code 255 means that the node was unreachable."""

    node: str
    code: int
    output: str
    error: str

    @property
    def reached(self) -> bool:
        """Whether the command ran at all."""
        return self.code != UNREACHABLE_EXIT_CODE

    @property
    def reason(self) -> str:
        """The reason for a failure; never empty, although SSH prints nothing if a shared connection is lost."""
        return self.error or (describe_exit(self.code) if self.reached else "the connection was lost")

    @classmethod
    def unreachable(cls, node: str, reason: str) -> RemoteResult:
        return cls(node, UNREACHABLE_EXIT_CODE, "", reason)
