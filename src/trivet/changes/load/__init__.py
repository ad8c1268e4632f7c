# SPDX-License-Identifier: GPL-3.0-or-later
"""Load a dump into a scratch database, verify it, and swap it with the live one."""
