---
# SPDX-License-Identifier: GPL-3.0-or-later
# A brick on the root file system can fill it, and usually means that the brick's own disk is not mounted.
- name: Find the brick's file system
  trivet.commerce.command:
    script: |
      folder={{ files_brick | quote }}
      until test -d "$folder"; do folder=$(dirname "$folder"); done
      test "$(stat --format %d "$folder")" != "$(stat --format %d /)" || echo root
  changed_when: false
  register: __files_place

- name: Check that the brick is not on the root file system
  ansible.builtin.assert:
    that: __files_place.stdout != 'root' or files_brick_on_root_filesystem | bool
    fail_msg: >-
      {{ files_brick }} is on the root file system: mount a separate file system there, or set files_brick_on_root_filesystem: true
    quiet: true
