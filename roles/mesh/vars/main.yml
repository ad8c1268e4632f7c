---
# SPDX-License-Identifier: GPL-3.0-or-later
__mesh_port: "{{ lookup('trivet.commerce.contract', 'mesh_port') }}"
__mesh_interface: "{{ lookup('trivet.commerce.contract', 'mesh_interface') }}"
__mesh_overhead_bytes: 80
__mesh_program: /usr/local/lib/trivet/mesh
__mesh_settings: /etc/trivet/mesh.conf
__mesh_firewall: /etc/nftables.d/trivet-mesh.nft
# All other machines that run part of the shop, except web nodes that are being removed.
__mesh_peers: >-
  {{ (groups['trivet_nodes'] + (groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])))) | unique
     | difference([inventory_hostname]) | sort }}
