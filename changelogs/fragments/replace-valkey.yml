---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - replace - it no longer halts on nodes with Valkey, the default of Debian 13. Continue a halted one with ``trivet rotation resume``.
  - probe - ``--probe`` begins while one node of three is away, as when a dead one is replaced.
