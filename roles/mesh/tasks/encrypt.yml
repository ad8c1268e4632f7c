---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the mesh peers and keys
  trivet.commerce.files:
    directories:
      - {path: /usr/local/lib/trivet}
      - {path: /etc/trivet}
      - {path: "{{ __mesh_firewall | dirname }}"}
    files:
      - {src: mesh.sh.j2, dest: "{{ __mesh_program }}", mode: "0755", validate: sh -n %s}
      - {src: mesh.conf.j2, dest: "{{ __mesh_settings }}", mode: "0600"}
      - {src: trivet-mesh.service.j2, dest: /etc/systemd/system/trivet-mesh.service}
    pending: [{reload: mesh}]
  no_log: true

# Runs on all nodes before any changes its routes, so a failure here does not affect the others.
- name: Start the WireGuard interface
  trivet.commerce.unit:
    name: trivet-mesh.service
    state: started
    enabled: true

- name: Route traffic between nodes through the mesh
  trivet.commerce.reload:
    services:
      - {name: mesh, script: "{{ __mesh_program }} join && {{ __mesh_program }} use"}

- name: Write the firewall rules that drop unencrypted traffic
  trivet.commerce.files:
    files:
      - {src: mesh.nft.j2, dest: "{{ __mesh_firewall }}", mode: "0640", validate: nft --check --file %s}
    pending: [{reload: mesh-firewall}]

- name: Reload the mesh firewall
  trivet.commerce.reload:
    services:
      - {name: mesh-firewall, script: "nft --file {{ __mesh_firewall }}"}
