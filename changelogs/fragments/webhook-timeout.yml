---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - grid - after a fetch from the upstream repository timed out, webhooks no longer ignore that branch until the service restarts.
