# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache: Varnish, and the relay of its purges. ``docs/internals/cache.md`` has the reasons."""
