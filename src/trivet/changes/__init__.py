# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes to an environment: rotation, scaling, deploy, backup and sync, with their lease, journal and report."""
