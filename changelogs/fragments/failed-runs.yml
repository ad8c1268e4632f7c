---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - "``TRIVET_TIMEOUT_FACTOR`` multiplies the controller's timeouts, for very slow nodes."
bugfixes:
  - autoscale - a scale-out whose machine did not start no longer blocks later deploys.
  - converge - Ansible gives up on a machine that has been silent for 90 seconds. Before, it could wait for hours.
    A keepalive in your ``ssh_args`` takes precedence.
  - converge, deploy - a power failure within half a minute after either no longer leaves configuration files and certificates empty.
  - If ``trivet`` is killed, its playbook ends too.
  - restore, sync - the shared files are on the disks of the nodes when the command ends.
  - healer - on a single node, a service that times out is killed after 12 checks instead of 4, because it may only be overloaded.
  - metrics - the recorder follows no symlinked directory when it reads ``exception.log``.
