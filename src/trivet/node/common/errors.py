# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent's base exception."""

from __future__ import annotations


class AgentError(RuntimeError):
    """A command failed. The agent prints the one-sentence message as JSON, and exits with 1."""
