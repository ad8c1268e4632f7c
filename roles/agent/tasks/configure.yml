---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the agent and its configuration
  trivet.commerce.files:
    directories:
      - {path: /usr/local/lib/trivet, mode: "0755"}
      - {path: /etc/trivet, mode: "0755"}
      - {path: /var/lib/trivet, mode: "0755"}
      - {path: /var/lib/trivet/drain, mode: "0755"}
      - {path: /run/trivet, mode: "0755"}
      - {path: "{{ __agent_observer_home }}"}
      - {path: "{{ __agent_observer_home }}/.ssh"}
    files: "{{ __agent_files + (__agent_observer_files if agent_observer_keys else []) }}"
    links:
      - {path: /run/trivet/drain, target: /var/lib/trivet/drain}
    # Remove the observer login when it has no keys.
    absent: "{{ [] if agent_observer_keys else __agent_observer_files | map(attribute='dest') | list }}"
    # Both services read all of these files. heal.yml restarts the healer once the other services are configured.
    pending:
      - {reload: trivet-agent-modules, path: /agent\.pyz$}
      - {reload: trivet-agent}
      - {reload: trivet-observer, path: ^/etc/sysusers.d/}
      - {reload: trivet-cron, path: '/agent\.pyz$'}
      - reload: "{{ 'trivet-heal' if __agent_heals else '' }}"
  no_log: true

- name: Record the node's size
  ansible.builtin.import_tasks: sizing.yml

- name: Compile the agent and create the observer user
  trivet.commerce.reload:
    services:
      - {name: trivet-agent-modules, script: python3 -I -S /usr/local/lib/trivet/agent.pyz compile}
      - {name: trivet-observer, script: systemd-sysusers}
