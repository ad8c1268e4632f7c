---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure the gateway addresses unless a load balancer is used
  ansible.builtin.import_tasks: addresses.yml
  when: __gateway_by_arp
