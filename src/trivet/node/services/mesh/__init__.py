# SPDX-License-Identifier: GPL-3.0-or-later
"""The WireGuard mesh that encrypts traffic between the nodes."""
