# SPDX-License-Identifier: GPL-3.0-or-later
"""Metrics: how fast the shop is, and why. ``recorder`` gathers them; ``command`` answers for them."""
