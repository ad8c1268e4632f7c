---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Say what drains a node
  ansible.builtin.fail:
    msg: >-
      the verbs drain and undrain are `trivet-agent drain` and `trivet-agent undrain` now (docs/how-to/by-hand.md);
      `trivet node restart ENV --node {{ inventory_hostname }}` also hands over what the node holds
