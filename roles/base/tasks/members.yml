---
# SPDX-License-Identifier: GPL-3.0-or-later
# Updates only what depends on the list of nodes. Runs on the other nodes when a web node is added or removed.
- name: Inspect the node
  ansible.builtin.include_tasks: look.yml
  when: __base_look is not defined

- name: Write the host names and firewall rules
  trivet.commerce.files:
    files: "{{ __base_member_files }}"
    pending: "{{ __base_pending }}"

- name: Reload the firewall
  trivet.commerce.reload:
    services:
      - {name: nftables, script: systemctl reload-or-restart nftables.service}
