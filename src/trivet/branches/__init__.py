# SPDX-License-Identifier: GPL-3.0-or-later
"""Integration: a branch is an environment, made of unprivileged containers on the grid machine."""
