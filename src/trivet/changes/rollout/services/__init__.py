# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks: one module per service, each defining ``HOOKS``."""
