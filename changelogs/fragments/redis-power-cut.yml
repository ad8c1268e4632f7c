---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - redis - the session instance starts after a power failure has left zeros at the end of its log.
  - agent - on a single node, the healer copies a corrupt session log and truncates it at the corruption. Before, the shop stayed down.
