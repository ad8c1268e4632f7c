---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - backup - a database query that takes more than 3 seconds, as on a busy node or with many tables, no longer fails the backup.
  - converge - after a machine was unreachable, ``site.yml`` stops instead of continuing with the other machines.
