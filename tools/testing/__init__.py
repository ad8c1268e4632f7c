# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers that ``bin/test`` runs before and after a test part."""
