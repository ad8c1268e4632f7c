---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the certificate
  ansible.builtin.import_tasks: certificate.yml
  when: inventory_hostname in groups['trivet_nodes']

# The application requests its own pages over HTTPS with curl, which accepts a leaf certificate as a trust anchor.
- name: Add the certificate to the node's trust store
  trivet.commerce.command:
    script: |
      set -e
      trusted={{ lookup('trivet.commerce.contract', 'haproxy_trusted_file') }}
      openssl x509 -in {{ __haproxy_certificate_file }} | cmp --quiet - $trusted && exit 0
      openssl x509 -in {{ __haproxy_certificate_file }} -out $trusted
      update-ca-certificates >/dev/null 2>&1
      echo changed
    drift_check: |
      openssl x509 -in {{ __haproxy_certificate_file }} | cmp - {{ lookup('trivet.commerce.contract', 'haproxy_trusted_file') }}
  register: __haproxy_trusted
  changed_when: "'changed' in __haproxy_trusted.stdout"
  when: inventory_hostname in groups['trivet_nodes']

- name: Configure access for the edges
  ansible.builtin.import_tasks: edges.yml
  when:
    - lookup('trivet.commerce.contract', 'edge_enabled')
    - inventory_hostname in groups['trivet_nodes']

- name: Prepare the guard
  ansible.builtin.import_tasks: guard.yml
  when: inventory_hostname in groups['trivet_nodes']

- name: Write the HAProxy configuration
  trivet.commerce.files:
    directories:
      - {path: /etc/systemd/system/haproxy.service.d, mode: "0755"}
      - {path: "{{ __haproxy_wait_idle | dirname }}", mode: "0755"}
    files:
      - src: haproxy.cfg.j2
        dest: /etc/haproxy/haproxy.cfg
        group: haproxy
        mode: "0640"
        # In check mode, the edge link files and the maps may not exist yet.
        validate: >-
          {{ 'test -s %s' if ansible_check_mode and (__haproxy_link.changed | default(false) or __haproxy_guard.changed | default(false))
             else 'haproxy -c -f %s' }}
      - {src: haproxy-wait-idle.j2, dest: "{{ __haproxy_wait_idle }}", mode: "0755", validate: sh -n %s}
      - {src: haproxy-override.conf.j2, dest: /etc/systemd/system/haproxy.service.d/trivet.conf}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: haproxy}
  no_log: true

- name: Apply pending changes to HAProxy
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      - {name: haproxy, new_process: true, files: [/etc/haproxy/haproxy.cfg, "{{ __haproxy_certificate_file }}"]}
