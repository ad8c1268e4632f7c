---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - console - the page *Guard* and the REST API show a cluster's guard rules and its busiest clients, and change the rules.
