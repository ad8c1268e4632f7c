# SPDX-License-Identifier: GPL-3.0-or-later
"""Edges: the relay that runs next to an edge's HAProxy and Varnish, and the nodes' health rule for them."""
