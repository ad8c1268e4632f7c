# SPDX-License-Identifier: GPL-3.0-or-later
"""GlusterFS: one volume, replicated to every service node and mounted on every machine."""
