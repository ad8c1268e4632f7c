# SPDX-License-Identifier: GPL-3.0-or-later
"""Each service's part in a node's turn: the value ``TURN`` of the module that has its name."""
