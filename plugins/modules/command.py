#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.command``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: command
short_description: Run a command on a node without a module
description:
  - Like M(ansible.builtin.command), but needs only a shell on the node. Starting a module costs 0.3 to 0.6 seconds of
    CPU, and a rollout runs dozens of commands per node.
  - Specify one of O(cmd), O(argv) and O(script). The first two do not expand environment variables.
  - Command arguments are visible in the node's process list, so pass secrets in O(stdin).
version_added: 0.1.0
author: Trivet (@trivet)
options:
  cmd:
    description: The command, split with shell quoting rules but not interpreted by a shell.
    type: str
  argv:
    description: The command as a list of arguments.
    type: list
    elements: str
  script:
    description: A script for the node's C(sh).
    type: str
  stdin:
    description: Standard input of the command.
    type: str
    default: ""
  drift_check:
    description:
      - A read-only script that fails, or prints something else, when the command has work to do.
        C(trivet converge) runs it to decide whether it can skip the role. It is stored on the node, readable by root.
      - Empty if the task runs only after another task has found a difference.
      - A command that sets both C(changed_when) and C(check_mode) to false is its own check. One with another constant
        C(changed_when) needs none. Any other command without a check makes its role run every time.
    type: str
    version_added: 0.3.0
attributes:
  check_mode:
    description: Skipped, unless the task sets C(check_mode) to false.
    support: none
  diff_mode:
    description: Not supported.
    support: none
"""

EXAMPLES = r"""
- name: Drain this node's database in every proxy
  trivet.commerce.command:
    cmd: trivet-agent drain database --owner ansible --expires 3600
  register: drained
  changed_when: (drained.stdout | from_json).changed
"""

RETURN = r"""
rc:
  description: Exit code of the command. 255 is reported as 254, because ssh uses it for an unreachable node.
  type: int
  returned: always
stdout:
  description: Standard output.
  type: str
  returned: always
stdout_lines:
  description: Standard output, split into lines.
  type: list
  elements: str
  returned: always
stderr:
  description: Standard error.
  type: str
  returned: always
"""
