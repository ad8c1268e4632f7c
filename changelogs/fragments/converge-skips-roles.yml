---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - converge - runs only the roles whose inputs or results differ from the last converge, and prints why. ``--full`` runs all.
bugfixes:
  - converge - a deleted ``edge_secret`` is generated again, as the manual says, instead of being refused.
