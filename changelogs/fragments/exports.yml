---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - export - ``export db`` and ``export media`` send sanitized data to a contributor's push key. They need backups, and
    ``.trivet/cleaning.yaml`` in the branch. After the first ``export refresh``, the grid machine sanitizes a backup every night;
    ``grid_nightly_exports`` turns that off.
