---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - probe - ``--capacity`` finds the requests a second and the orders an hour that a shop takes. ``--mix`` chooses the requests.
  - demo - ``bin/demo`` waits until the shop answers well, and lowers its rate on a busy machine.
bugfixes:
  - restart - without ``--reboot`` it needs no provider. An inventory of ``trivet init`` could not be restarted.
