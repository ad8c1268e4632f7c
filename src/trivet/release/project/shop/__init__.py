# SPDX-License-Identifier: GPL-3.0-or-later
"""What a Magento repository shows without cloud files: its version, its requirements, and the recipe that runs it."""
