# SPDX-License-Identifier: GPL-3.0-or-later
"""DNS failover: a watcher on each node agrees on the healthy addresses and publishes them to gdnsd or a provider."""
