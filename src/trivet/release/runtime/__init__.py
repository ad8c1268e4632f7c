# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate a release's runtime configuration: nginx, PHP-FPM, mounts and the platform's environment variables.

Nothing in this package contacts a host or writes a file.
"""
