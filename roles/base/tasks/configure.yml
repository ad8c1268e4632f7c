---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the node
  ansible.builtin.include_tasks: look.yml
  when: __base_look is not defined

# sudo resolves the host name, and waits for DNS if /etc/hosts does not list it.
- name: Set the host name
  trivet.commerce.command:
    script: |
      getent -s files hosts {{ inventory_hostname }} >/dev/null || echo '127.0.1.1 {{ inventory_hostname }}' >>/etc/hosts
      hostname {{ inventory_hostname }}
  changed_when: true
  when: "'name ' ~ inventory_hostname not in __base_look.stdout_lines"

- name: Stop Postfix if no remote relay is configured
  trivet.commerce.command:
    argv: [systemctl, disable, --now, --quiet, postfix.service]
  changed_when: true
  when:
    - not __base_mail_queued
    - "'queue' in __base_look.stdout_lines"

- name: Write the host configuration
  trivet.commerce.files:
    directories: "{{ __base_directories }}"
    files: "{{ __base_package_policy + __base_files + __base_member_files + __base_ntp_files + __base_hardening_files + __base_networkd_files }}"
    links: "{{ __base_links }}"
    absent: >-
      {{ ([] if base_ntp_servers else ['/etc/chrony/sources.d/trivet.sources'])
         + ([] if base_mail_relay_host else ['/etc/msmtprc']) + ([] if __base_mail_queued else ['/etc/postfix/trivet-relay'])
         + __base_hardening_absent }}
    pending: "{{ __base_pending }}"

- name: Write the mail relay configuration
  trivet.commerce.files:
    files: "{{ __base_mail_files }}"
    pending: "{{ __base_pending }}"
  no_log: "{{ base_mail_relay_password | length > 0 }}"

- name: Apply pending changes to the host
  trivet.commerce.reload:
    services: "{{ __base_reloads }}"

- name: Start chrony
  trivet.commerce.unit:
    name: chrony.service
    state: started
  when:
    - __base_clock_is_set_here
    - "'clock' not in __base_look.stdout_lines"
