---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - converge - a power failure soon after ``trivet converge`` no longer leaves new configuration files empty.
