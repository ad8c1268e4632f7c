#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.files``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: files
short_description: Apply a set of files, directories and links in one call
description:
  - Writes a service's whole configuration with one short program on the node, which needs only Python's standard
    library. This avoids module executions, which are Ansible's main cost.
  - Templates are rendered on the controller.
  - If any file fails validation, no file is changed.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  files:
    description: Files to write.
    type: list
    elements: dict
    default: []
    suboptions:
      src:
        description: Template in the role's C(templates/) directory, rendered on the controller.
        type: str
      vars:
        description: Variables for the template O(files[].src). They override those of the play.
        type: dict
        default: {}
      content:
        description: Literal content, instead of O(files[].src).
        type: str
      content_base64:
        description: Binary content in base64, instead of O(files[].src).
        type: str
      dest:
        description: Absolute path on the node.
        type: path
        required: true
      owner:
        description: Owner, by name.
        type: str
        default: root
      group:
        description: Group, by name.
        type: str
        default: root
      mode:
        description: Permissions as four octal digits.
        type: str
        default: "0644"
      validate:
        description: Command that validates the staged file, with C(%s) for its path.
        type: str
      force:
        description: If false, an existing non-empty file keeps its content, owner and mode.
        type: bool
        default: true
  directories:
    description: Directories to create before the files.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description: Absolute path on the node.
        type: path
        required: true
      owner:
        description: Owner, by name.
        type: str
        default: root
      group:
        description: Group, by name.
        type: str
        default: root
      mode:
        description: Permissions as four octal digits.
        type: str
        default: "0755"
  links:
    description: Symbolic links to create after the files.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description: Absolute path of the link.
        type: path
        required: true
      target:
        description: What the link points to.
        type: str
        required: true
  absent:
    description: Files or links to remove (never a directory).
    type: list
    elements: path
    default: []
  pending:
    description:
      - Services to reload or restart if anything changes. Before the first change, a marker is written to
        C(/etc/trivet/pending-reload/) or C(/etc/trivet/pending-restart/). It survives the failure of a later task, and
        C(trivet status) shows it.
      - M(trivet.commerce.reload) performs pending reloads. The next rollout performs pending restarts.
    type: list
    elements: dict
    default: []
    suboptions:
      reload:
        description: Name of the service to reload.
        type: str
      restart:
        description: Name of the service to restart.
        type: str
      path:
        description: Regular expression that a changed file, link or removed file must match. By default, all match.
        type: str
        default: ""
  temporary:
    description: The files are removed or replaced later, so C(trivet converge) does not report that as drift.
    type: bool
    default: false
    version_added: 0.3.0
attributes:
  check_mode:
    description: Validates and reports what would change.
    support: full
  diff_mode:
    description: One diff for each changed file.
    support: full
"""

EXAMPLES = r"""
- name: Write the HAProxy configuration
  trivet.commerce.files:
    files:
      - src: haproxy.cfg.j2
        dest: /etc/haproxy/haproxy.cfg
        group: haproxy
        mode: "0640"
        validate: haproxy -c -f %s
  register: haproxy_files
"""

RETURN = r"""
changed_files:
  description: Destinations whose content, owner, mode or existence changed (or would, in check mode).
  type: list
  elements: str
  returned: always
"""
