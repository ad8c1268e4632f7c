# SPDX-License-Identifier: GPL-3.0-or-later
"""Infrastructure shared by all runs: the lease, the journal, stop requests, events and the report."""
