# SPDX-License-Identifier: GPL-3.0-or-later
"""The console backend: authenticates users, checks roles, monitors clusters and starts activities.

It holds the privileges, and listens only on a Unix socket. The web process imports only
:mod:`trivet.console_backend.wire` from it.
"""
