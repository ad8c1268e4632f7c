# SPDX-License-Identifier: GPL-3.0-or-later
"""The machine itself, and the agent on it."""
