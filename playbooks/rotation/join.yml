---
# SPDX-License-Identifier: GPL-3.0-or-later
# Completes the asynchronous start from start.yml. The rollout runs this with --limit while the node is back in service.

- name: Join the node's search engine to its cluster
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    # The operator may have fixed the cause of a failed start in the inventory.
    - name: Reconfigure the search engine if an earlier run started it
      when: not (rotation_configured | default(false))
      block:
        - name: Gather node facts
          trivet.commerce.node_facts:
            packages: true

        - name: Install and configure the search engine
          ansible.builtin.include_role:
            name: trivet.commerce.search
            tasks_from: install_and_configure

        # After five failed starts, systemd blocks the unit for an hour. The command fails, harmlessly, if the unit is not loaded.
        - name: Reset the search service's systemd start limit
          trivet.commerce.command:
            script: systemctl reset-failed {{ lookup('trivet.commerce.contract', 'search_engine') }}.service || true
          changed_when: false

    - name: Wait for the search engine to join its cluster
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: start
