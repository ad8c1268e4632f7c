---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - sync - copies a view whose name contains a space.
