# SPDX-License-Identifier: GPL-3.0-or-later
"""Application crons. One node schedules them; different crons run concurrently."""
