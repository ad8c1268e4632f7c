# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups: a copy of database and shared files in an encrypted store, made by one node at a time."""
