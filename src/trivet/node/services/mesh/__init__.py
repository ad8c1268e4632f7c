# SPDX-License-Identifier: GPL-3.0-or-later
"""The encrypted way from node to node."""
