---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - node replace - no longer halts on nodes with Valkey, the default on Debian 13. Continue a halted replacement with ``trivet rollout resume``.
  - probe - ``--probe`` starts while one of three nodes is down, for example when a failed node is replaced.
