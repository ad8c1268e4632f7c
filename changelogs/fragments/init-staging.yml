---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - init - outside production, sets ``trivet_noindex`` and offers a password for visitors (``--site-password``, ``haproxy_site_password``).
