# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways to break each service on purpose: the value ``FAULTS`` of the module that has its name."""
