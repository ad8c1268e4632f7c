# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings the data of one environment to another: cleaned in a scratch database, then exchanged in one moment.

What is done to which column is the project's to say (:mod:`trivet.release.project.cleaning`). Personal data of the
source never reach the target.
"""

from __future__ import annotations
