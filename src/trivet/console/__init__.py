# SPDX-License-Identifier: GPL-3.0-or-later
"""The console's unprivileged web process. It serves the pages and the REST API; the backend authorizes and runs calls.

``static/htmx.min.js`` is an unmodified copy of htmx 2.0.11. Its license is in the same directory.
"""
