---
# SPDX-License-Identifier: GPL-3.0-or-later
# Copies the certificate from any node that has one. A new one is used only if no node does.
- name: Read a usable certificate from the other nodes
  trivet.commerce.command:
    script: "{{ __haproxy_print_certificate }}"
  delegate_to: "{{ item }}"
  loop: "{{ groups['trivet_nodes'] | difference([inventory_hostname]) }}"
  register: __haproxy_certificates
  changed_when: false
  check_mode: false
  ignore_unreachable: true
  no_log: true

- name: Generate a self-signed certificate
  ansible.builtin.shell:
    cmd: >-
      set -o pipefail;
      umask 077;
      key=$(openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256) &&
      printf '%s\n' "$key" | openssl req -x509 -key /dev/stdin -sha256 -days {{ haproxy_certificate_days }}
      -subj {{ ('/CN=' ~ trivet_domains | trivet.commerce.host_names | first) | quote }}
      -addext {{ ('subjectAltName=DNS:' ~ trivet_domains | trivet.commerce.host_names | join(',DNS:')) | quote }} &&
      printf '%s\n' "$key"
    executable: /bin/bash
  run_once: true  # noqa: run-once[task]
  register: __haproxy_generated
  changed_when: true
  no_log: true

- name: Write the certificate
  trivet.commerce.files: &certificate
    directories: [{path: "{{ __haproxy_certificate_file | dirname }}", mode: "0700"}]
    files:
      - content: "{{ __haproxy_found_certificate or __haproxy_generated.stdout ~ '\n' }}"
        dest: "{{ __haproxy_certificate_file }}"
        mode: "0600"
    pending: [{reload: haproxy}]
    # ACME or a renewal replaces it. certificate.yml has the drift check.
    temporary: true
  no_log: true

# A rollout runs on one node at a time, but clients that trust one node's certificate must get the same from the others.
# A node that is down copies it at its next converge.
- name: Write a new certificate to the nodes outside the play
  trivet.commerce.files: *certificate
  delegate_to: "{{ item }}"
  loop: "{{ __haproxy_left_out }}"
  ignore_unreachable: true
  no_log: true

- name: Reload HAProxy on the nodes outside the play
  trivet.commerce.reload:
    services: [{name: haproxy, new_process: true}]
  delegate_to: "{{ item }}"
  loop: "{{ __haproxy_left_out }}"
  ignore_unreachable: true
