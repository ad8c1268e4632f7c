# SPDX-License-Identifier: GPL-3.0-or-later
"""The edges: what runs on one beside HAProxy and Varnish, and what the nodes say of them."""
