# SPDX-License-Identifier: GPL-3.0-or-later
"""The application's crons. One node schedules them; different crons run side by side."""
