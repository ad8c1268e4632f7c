# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr: one node at a time has the turn, and runs the server on the cores of the shared volume."""
