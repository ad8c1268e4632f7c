---
# SPDX-License-Identifier: GPL-3.0-or-later
# An additional grid machine runs Incus and Trivet, and is controlled by the first machine.
- name: Restrict Incus access to the first machine
  trivet.commerce.files:
    directories:
      - {path: "{{ __grid_settings }}"}
      - {path: /etc/systemd/system/incus.service.wants}
    files:
      - {src: member.nft.j2, dest: "{{ __grid_settings }}/member.nft", validate: nft --check --file %s}
      - {src: member.service.j2, dest: /etc/systemd/system/trivet-member.service}
    links:
      - {path: /etc/systemd/system/incus.service.wants/trivet-member.service, target: /etc/systemd/system/trivet-member.service}
    pending:
      - {reload: trivet-member, path: /member\.nft$|/trivet-member\.service$}

- name: Load the firewall rules
  trivet.commerce.reload:
    services:
      - {name: trivet-member, script: systemctl daemon-reload && systemctl restart trivet-member.service}
