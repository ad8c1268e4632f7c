# SPDX-License-Identifier: GPL-3.0-or-later
"""ACME certificates: one node orders, every HAProxy serves the challenge, and every node installs the result."""
