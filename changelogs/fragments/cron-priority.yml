---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - crons - runs have a lower CPU priority than requests. Pages no longer wait while ``cron:run`` of Magento starts its processes.
