---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - base - ``php_source`` and ``database_source`` add an apt repository with a pinned key. ``trivet status`` warns 30 days before the key expires.
  - database - ``database_series`` selects the MariaDB series of a new environment, independently of its Debian release.
  - backup - a backup is verified with the MariaDB series that wrote it, and with the PHP version and extensions of its release.
