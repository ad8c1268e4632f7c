# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers shared by the agent and the service packages. Standard library only."""
