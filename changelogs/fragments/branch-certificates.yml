---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - grid - with ``grid_acme``, the grid machine orders and renews a wildcard certificate for branch environments and the console.
  - grid - ``trivet grid certificate`` shows that certificate, or why its order failed.
