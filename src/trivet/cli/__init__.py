# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet`` command: parses arguments, calls the API and prints the results."""
