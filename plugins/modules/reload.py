#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.reload``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: reload
short_description: Reload services that have pending configuration changes
description:
  - Reloads the services that M(trivet.commerce.files) has marked in C(/etc/trivet/pending-reload/), and removes each
    marker only after a successful reload. Markers are written before the files, so after any failure the next run
    still reloads.
  - A stopped unit is not started, and its marker is removed, because it reads its configuration at startup.
  - If one service fails, the remaining services are still reloaded.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  services:
    description: The services, in the order in which they are reloaded.
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description: Name of the marker, as in O(trivet.commerce.files#module:pending[].reload).
        type: str
        required: true
      unit:
        description: The systemd unit. Defaults to the name plus C(.service).
        type: str
      verb:
        description: The systemctl command that applies the configuration.
        type: str
        choices: [reload, restart]
        default: reload
      script:
        description:
          - A shell script to run instead of reloading a unit. It stops at the first failing command.
          - Exit code 75 defers the reload. The marker is kept, and the task does not fail.
        type: str
      files:
        description:
          - Also reload if one of these files is newer than the unit's newest process. Use it for units whose reload
            starts a new process.
        type: list
        elements: path
        default: []
      force:
        description: Reload even without a marker.
        type: bool
        default: false
      new_process:
        description: Wait for the unit to have a new process after the reload.
        type: bool
        default: false
      timeout_seconds:
        description: How long to wait for the unit.
        type: float
        default: 60.0
attributes:
  check_mode:
    description: Reports what would be done.
    support: full
  diff_mode:
    description: Not supported.
    support: none
"""

EXAMPLES = r"""
- name: Write the HAProxy configuration
  trivet.commerce.files:
    files:
      - {src: haproxy.cfg.j2, dest: /etc/haproxy/haproxy.cfg, validate: haproxy -c -f %s}
    pending:
      - {reload: haproxy}

- name: Apply pending changes to HAProxy
  trivet.commerce.reload:
    services:
      - {name: haproxy, new_process: true}
"""

RETURN = r"""
done:
  description: What was done, or would be in check mode, such as C(reload haproxy.service).
  type: list
  elements: str
  returned: always
"""
