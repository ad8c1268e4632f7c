# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups of the database and shared files in an encrypted restic repository, created by one node at a time."""
