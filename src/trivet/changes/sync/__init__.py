# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy data between environments: sanitize it in a scratch database, then swap it in atomically.

The project defines the rules (:mod:`trivet.release.project.cleaning`). The data is sanitized before it reaches the
target.
"""
