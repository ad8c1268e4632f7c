# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups from outside of the nodes: has them made, proves them in a container that is thrown away, and restores them.

How a backup is made and read is the nodes' own (``services/backup``).
"""
