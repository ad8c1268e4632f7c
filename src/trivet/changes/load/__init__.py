# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads a dump: into a scratch database, which is verified and then swapped with the live one."""
