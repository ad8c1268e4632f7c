#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.unit``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: unit
short_description: Manage systemd units without a module
description:
  - Like M(ansible.builtin.systemd_service), but handles several units at once and needs only a shell on the node.
    Starting that module costs 0.6 seconds of CPU.
  - Waits for a unit that is starting or stopping. Fails for a missing unit, except in check mode.
  - If a start that was already in progress fails and systemd restarts the unit, waits for that one attempt too.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  name:
    description: The units, in the order in which they are processed.
    type: list
    elements: str
    default: []
  state:
    description: Desired state. V(restarted) and V(reloaded) always act; V(reloaded) starts a stopped unit.
    type: str
    choices: [started, stopped, restarted, reloaded]
  enabled:
    description: Whether the units start at boot.
    type: bool
  daemon_reload:
    description: Run C(systemctl daemon-reload) first. This alone does not count as a change.
    type: bool
    default: false
  no_block:
    description: Do not wait for the units to reach the state.
    type: bool
    default: false
attributes:
  check_mode:
    description: Reports what would be done.
    support: full
  diff_mode:
    description: Not supported.
    support: none
"""

EXAMPLES = r"""
- name: Start HAProxy
  trivet.commerce.unit:
    name: haproxy.service
    state: started
    enabled: true
"""

RETURN = r"""
done:
  description: What was done, or would be in check mode, such as C(start haproxy.service).
  type: list
  elements: str
  returned: always
"""
