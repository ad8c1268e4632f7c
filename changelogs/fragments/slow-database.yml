---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - agent - on a single node, a MariaDB that is slow but responds within 30 seconds is no longer killed.
  - rollout - a second rollout is refused at once, instead of after up to 90 seconds.
