---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - grid - ``grid_acme`` has the grid machine order and renew a wildcard certificate for branch environments and the console.
  - grid - ``trivet grid certificate`` shows that certificate, or why its order failed.
