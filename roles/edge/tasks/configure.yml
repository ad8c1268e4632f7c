---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the agent and the edge link certificate
  trivet.commerce.files:
    directories:
      - {path: /usr/local/lib/trivet}
      - {path: /etc/trivet}
      - {path: /etc/systemd/system/haproxy.service.d}
      - {path: "{{ __edge_contract.haproxy_certificate_file | dirname }}", mode: "0700"}
    files:
      - content_base64: "{{ lookup('trivet.commerce.agent_zipapp') }}"
        dest: "{{ __edge_contract.agent_archive }}"
        validate: python3 -I -S %s --help
      - {src: ../../agent/templates/trivet-agent.j2, dest: "{{ __edge_contract.agent_program }}", mode: "0755"}
      - {src: node.json.j2, dest: "{{ __edge_contract.node_file }}", mode: "0600"}
      - {content: "{{ __edge_link }}", dest: "{{ __edge_contract.edge_link_file }}", mode: "0600"}
      # A placeholder that lets HAProxy start. start.yml fetches the shop's certificate.
      - {content: "{{ __edge_link }}", dest: "{{ __edge_contract.haproxy_certificate_file }}", mode: "0600", force: false}
    pending:
      - {reload: trivet-agent-modules, path: '/agent\.pyz$'}
      - {reload: trivet-purge, path: '/node\.json$'}
      - {reload: haproxy, path: ^/etc/haproxy/}
  no_log: true

- name: Prepare the guard
  ansible.builtin.import_tasks: ../../haproxy/tasks/guard.yml

- name: Write the HAProxy configuration and the certificate timer
  trivet.commerce.files:
    files:
      - src: haproxy.cfg.j2
        dest: /etc/haproxy/haproxy.cfg
        validate: "{{ 'test -s %s' if ansible_check_mode and __haproxy_guard.changed else 'haproxy -c -f %s' }}"
      - {src: haproxy.conf.j2, dest: /etc/systemd/system/haproxy.service.d/trivet.conf}
      - {src: trivet-edge-certificate.service.j2, dest: /etc/systemd/system/trivet-edge-certificate.service}
      - {src: trivet-edge-certificate.timer.j2, dest: /etc/systemd/system/trivet-edge-certificate.timer}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: haproxy, path: ^/etc/haproxy/}

- name: Apply pending changes to the edge
  trivet.commerce.reload:
    services:
      - {name: trivet-agent-modules, script: trivet-agent compile}
      - {name: systemd, script: systemctl daemon-reload}
      - {name: haproxy, new_process: true}

- name: Configure Varnish and the purge relay
  ansible.builtin.include_role:
    name: trivet.commerce.cache
    tasks_from: configure
  vars:
    cache_memory_mib: "{{ edge_memory_mib }}"
