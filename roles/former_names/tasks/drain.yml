---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Fail and name the replacement command
  ansible.builtin.fail:
    msg: >-
      the task files drain and undrain were replaced by `trivet-agent drain` and `trivet-agent undrain` (docs/how-to/by-hand.md);
      `trivet node restart ENV --node {{ inventory_hostname }}` also switches the node's roles over to other nodes
