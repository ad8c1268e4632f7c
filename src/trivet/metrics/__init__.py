# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller side of metrics: merge what the nodes have recorded, draw it, and export it to other tools."""
