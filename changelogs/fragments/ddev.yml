---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - project - ``trivet project init --ddev`` writes the provider for ``ddev pull trivet``.
