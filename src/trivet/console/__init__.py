# SPDX-License-Identifier: GPL-3.0-or-later
"""The web process of the console: pages, and the REST API. It has no rights and decides nothing: it asks the desk.

``static/htmx.min.js`` is htmx 2.0.11 as its makers ship it, with its licence beside it.
"""
