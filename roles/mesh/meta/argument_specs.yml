---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Encrypt traffic between nodes with WireGuard
    description:
      - Services keep their addresses and ports. Unencrypted traffic between nodes, including web nodes, is dropped except for VRRP.
      - Uses the kernel module if available, otherwise C(wireguard-go).
    options: &options
      mesh_enabled:
        description: Enable the mesh; false removes it. Set it for all nodes.
        type: bool
        default: false
      mesh_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [wireguard-go, wireguard-tools]
      mesh_secret:
        description: Secret from which all node keys are derived.
        type: str
        no_log: true
        default: "{{ trivet_secrets.mesh_secret | default('') }}"
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
