# SPDX-License-Identifier: GPL-3.0-or-later
"""Redis: a cache instance and a session instance, each with one primary that Sentinel elects."""
