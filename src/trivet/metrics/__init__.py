# SPDX-License-Identifier: GPL-3.0-or-later
"""How fast a shop is, and why: what the nodes have recorded, as one answer, as pictures, and for other tools."""
