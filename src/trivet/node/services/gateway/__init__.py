# SPDX-License-Identifier: GPL-3.0-or-later
"""The gateway: keepalived moves the gateway addresses, and HAProxy routes requests to a healthy node."""
