# SPDX-License-Identifier: GPL-3.0-or-later
"""Access the active release through a node: its shell, databases, mounts, crons and logs."""
