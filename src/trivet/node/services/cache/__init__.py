# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache: Varnish and its purge relay. See ``docs/internals/cache.md`` for the design."""
