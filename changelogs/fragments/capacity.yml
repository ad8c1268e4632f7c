---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - test probe - ``--capacity`` measures how many requests per second and orders per hour a shop can handle. ``--mix`` selects the requests.
  - demo - ``bin/demo`` waits until the shop responds normally, and lowers its request rate on a busy machine.
bugfixes:
  - node restart - needs no provider without ``--reboot``. It failed on inventories created by ``trivet init``.
