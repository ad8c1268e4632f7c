---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check that node IDs and addresses are unique
  ansible.builtin.assert:
    that:
      - groups['trivet_nodes'] | map('extract', hostvars, 'trivet_address') | unique | length == groups['trivet_nodes'] | length
      - groups['trivet_nodes'] | map('extract', hostvars, 'trivet_node_id') | unique | length == groups['trivet_nodes'] | length
    fail_msg: two nodes of {{ trivet_environment }} have the same trivet_address or trivet_node_id
    quiet: true

- name: Check the agent channel secret
  ansible.builtin.assert:
    that: agent_channel_secret | length >= 16
    fail_msg: trivet_secrets.agent_channel_secret of {{ trivet_environment }} is missing or shorter than 16 characters; trivet converge generates it
    quiet: true

- name: Check the alert receivers
  ansible.builtin.assert:
    that: agent_alert_receivers | trivet.commerce.receiver_problems(base_mail_relay_host | default('')) == []
    fail_msg: "agent_alert_receivers: {{ agent_alert_receivers | trivet.commerce.receiver_problems(base_mail_relay_host | default('')) | join('; ') }}"
    quiet: true
  when: agent_alert_receivers != []
