# SPDX-License-Identifier: GPL-3.0-or-later
"""Support for Magento repositories without Cloud files: version detection, requirements and the built-in recipe."""
