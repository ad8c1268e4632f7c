---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - cache - ``cache_enabled`` gives each node a page cache that Magento purges by tags, and that outlasts the web servers.
  - cache - ``trivet cache status``, ``purge`` and ``why``.
