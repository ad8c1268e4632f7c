---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the configured certificate
  trivet.commerce.files:
    directories: [{path: "{{ __haproxy_certificate_file | dirname }}", mode: "0700"}]
    files: [{content: "{{ haproxy_certificate }}", dest: "{{ __haproxy_certificate_file }}", mode: "0600"}]
    pending: [{reload: haproxy}]
  when: haproxy_certificate != ''
  no_log: true

- name: Read the existing certificate if it is still usable
  trivet.commerce.command:
    script: "{{ __haproxy_print_certificate }}"
  register: __haproxy_certificate
  changed_when: false
  check_mode: false
  no_log: true
  when: haproxy_certificate == ''

- name: Share one self-signed certificate between the nodes
  ansible.builtin.include_tasks: share_certificate.yml
  when:
    - haproxy_certificate == ''
    - __haproxy_certificate.stdout == ''
