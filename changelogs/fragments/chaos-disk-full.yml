---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - test chaos - the ``disk-full`` scenarios keep the disk full. Before, they could pass although no service ran out of space.
