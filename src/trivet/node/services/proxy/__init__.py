# SPDX-License-Identifier: GPL-3.0-or-later
"""The HAProxy on each machine.

It is not a separate service in ``status``. A backend's problems are reported under that backend's service.
"""
