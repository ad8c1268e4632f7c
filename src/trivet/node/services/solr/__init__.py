# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr: the node that holds the leader lock runs the server, with the cores on the shared volume."""
