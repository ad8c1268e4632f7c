# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, verify and restore backups from the controller. The nodes' side is ``trivet.node.services.backup``."""
