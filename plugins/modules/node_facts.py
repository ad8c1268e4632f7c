#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.node_facts``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: node_facts
short_description: Gather the facts that Trivet's roles need
description:
  - Reads a node's distribution, cores, memory, network interface and, optionally, packages with one shell script,
    and stores them under Ansible's standard fact names.
  - Replaces C(ansible.builtin.setup) and C(ansible.builtin.package_facts), which take one or two seconds per node.
    Your own plays may use those modules instead.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  packages:
    description: Also gather the installed packages.
    type: bool
    default: false
attributes:
  check_mode:
    description: Changes nothing.
    support: full
"""

EXAMPLES = r"""
- name: Gather node facts
  trivet.commerce.node_facts:
    packages: true
"""

RETURN = r"""
ansible_facts:
  description: >-
    C(ansible_distribution), C(ansible_distribution_major_version), C(ansible_processor_nproc),
    C(ansible_memtotal_mb) in MiB, C(ansible_default_ipv4) with the key C(interface), and C(packages), versions by name.
  type: dict
  returned: always
"""
