---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - project check - warns if ``composer.lock`` is affected by CosmicSting or SessionReaper. ``hotfixes`` in ``.trivet.yaml`` records applied hotfixes.
