# SPDX-License-Identifier: GPL-3.0-or-later
"""The shop's names: watchers agree on the addresses that answer, and gdnsd or a provider's zone has those alone."""
