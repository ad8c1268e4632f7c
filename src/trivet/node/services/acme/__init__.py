# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates by ACME: one node orders, every HAProxy answers the challenge, every node takes the result."""
