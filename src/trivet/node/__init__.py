# SPDX-License-Identifier: GPL-3.0-or-later
"""All code that runs on a node: standard library only, shipped as one zipapp."""
