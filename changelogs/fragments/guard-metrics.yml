---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - metrics - refused and watched requests are recorded by guard rule. The maintenance page does not raise the ``errors`` alert.
