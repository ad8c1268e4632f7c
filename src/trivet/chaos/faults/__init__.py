# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults of each service, defined as ``FAULTS`` in the module named after the service."""
