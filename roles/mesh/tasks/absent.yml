---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check whether a mesh is installed
  trivet.commerce.command:
    script: if test -e {{ __mesh_settings }}; then echo there; fi
  register: __mesh_look
  changed_when: false
  check_mode: false

# All nodes must accept unencrypted traffic before any node sends it.
- name: Accept unencrypted traffic from other nodes
  trivet.commerce.command:
    script: |
      rm -f {{ __mesh_firewall }}
      nft delete table inet trivet_mesh 2>/dev/null || :
  changed_when: true
  when: __mesh_look.stdout == 'there'

- name: Remove the WireGuard mesh
  trivet.commerce.command:
    script: |
      {{ __mesh_program }} leave
      systemctl disable --now --quiet trivet-mesh.service
      rm -f {{ __mesh_settings }} {{ __mesh_program }} /etc/systemd/system/trivet-mesh.service
      systemctl daemon-reload
  changed_when: true
  when: __mesh_look.stdout == 'there'
