# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-magento``: the build and deploy hooks of the built-in Magento recipe.

The agent runs this package when it is called by that name. It runs as the application's account, in the application's
root directory, and gets its input from the environment variables that every hook has.
"""
