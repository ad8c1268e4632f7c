# SPDX-License-Identifier: GPL-3.0-or-later
"""What the console asks: knows who is signed in, checks roles, looks at clusters, and starts activities.

It has the rights, and listens on a Unix socket alone. The web process knows only :mod:`trivet.console_backend.wire` of it.
"""
