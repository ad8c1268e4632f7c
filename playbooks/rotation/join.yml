---
# SPDX-License-Identifier: GPL-3.0-or-later
# Finishes the start that start.yml has begun and not waited for. Run by the rotation with --limit, while the node serves.

- name: Bring the search engine of the node into its cluster
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    # The operator may have mended in the inventory what kept the engine from starting.
    - name: Configure the search engine where another run has begun its start
      when: not (rotation_configured | default(false))
      block:
        - name: Look at what the node has
          trivet.commerce.node_facts:
            packages: true

        - name: Bring the search engine to the version and the configuration that are wanted
          ansible.builtin.include_role:
            name: trivet.commerce.search
            tasks_from: install_and_configure

        # systemctl refuses for a unit that is not loaded, which has nothing to forget.
        - name: Forget the starts that failed, after five of which systemd refuses for an hour
          trivet.commerce.command:
            script: systemctl reset-failed {{ lookup('trivet.commerce.contract', 'search_engine') }}.service || true
          changed_when: false

    - name: Wait until the search engine is in its cluster
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: start
