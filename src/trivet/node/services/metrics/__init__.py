# SPDX-License-Identifier: GPL-3.0-or-later
"""Performance metrics. ``recorder`` collects them, and ``command`` answers queries."""
