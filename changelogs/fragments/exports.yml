---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - export - ``export db`` and ``export media`` send sanitized data to a contributor's push key. If an environment has backups and its
    branch has ``.trivet/cleaning.yaml``, the grid machine now sanitizes a backup every night; ``grid_nightly_exports`` turns that off.
