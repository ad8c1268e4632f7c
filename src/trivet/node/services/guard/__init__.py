# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard: a numbered set of rules, which each node and edge loads into HAProxy's maps."""
