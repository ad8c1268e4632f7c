---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check that all files are fully replicated
  ansible.builtin.import_tasks: healed.yml

# One transaction: systemd unmounts the volume, stops the bricks, and then stops glusterd.
- name: Unmount the volume and stop GlusterFS on this node
  trivet.commerce.command:
    script: |
      systemctl is-active --quiet {{ __files_units | join(' ') }} || exit 0
      systemctl stop {{ __files_units | join(' ') }} && echo stopped
  register: __files_stop
  changed_when: "'stopped' in __files_stop.stdout"
