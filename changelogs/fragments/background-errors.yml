---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - grid - after a fetch from the upstream repository timed out or failed unexpectedly, webhooks no longer ignore that branch until the service restarts.
  - grid - an unexpected error no longer stops the pausing of idle branch environments.
  - grid - a command that prints much output in a branch environment no longer hangs.
  - lab - a container that does not belong to Trivet is no longer deleted when a new machine needs its name.
  - build - a composer.json whose ``repositories`` is null is accepted.
