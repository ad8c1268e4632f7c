---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the mesh secret
  ansible.builtin.assert:
    that: mesh_secret | length >= 16
    fail_msg: trivet_secrets.mesh_secret of {{ trivet_environment }} is missing or shorter than 16 characters; trivet converge generates it
    quiet: true
  when: mesh_enabled | bool
