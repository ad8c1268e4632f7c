---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - tunnel - ``trivet tunnel`` opens local ports for an environment's services, also with only a push key. Clusters are read-only without ``--write``.
