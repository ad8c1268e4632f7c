---
# SPDX-License-Identifier: GPL-3.0-or-later
# Installs the New Relic or Blackfire agent. Its package enables the extension, which PHP loads at the reload in configure.yml.
# A source that is unreachable or has the wrong signature is not written, because it would break every later apt update.
- name: Write the apt source of {{ __php_fpm_vendor_name }}
  trivet.commerce.files:
    files:
      - src: vendor.sources.j2
        dest: "{{ __php_fpm_vendor_source }}"
        validate: "{{ '' if ansible_check_mode else __php_fpm_vendor_update }}"
  vars:
    __php_fpm_vendor_update: apt-get update --error-on=any --no-list-cleanup -o Dir::Etc::SourceParts=- -o Dir::Etc::SourceList=%s

- name: Read the installed packages and extensions of {{ __php_fpm_vendor_name }}
  trivet.commerce.command:
    script: |
      dpkg-query --show --showformat='${db:Status-Status} ${Package}\n' {{ __php_fpm_vendor.packages | join(' ') }} | sed -n 's/^installed //p'
      php-fpm{{ php_fpm_version }} -m | sed 's/^/extension /'
  register: __php_fpm_vendor_look
  changed_when: false
  check_mode: false

- name: Install the packages of {{ __php_fpm_vendor_name }}
  ansible.builtin.apt:
    name: "{{ __php_fpm_vendor.packages }}"
    install_recommends: false
    update_cache: true
    lock_timeout: 120
    policy_rc_d: 101
  when:
    - __php_fpm_vendor.packages is not subset(__php_fpm_vendor_look.stdout_lines)
    - not ansible_check_mode

# Only root and the application may read the key. PHP skips an ini file that its user cannot read.
- name: Write the configuration of {{ __php_fpm_vendor_name }}
  trivet.commerce.files:
    files:
      - src: "{{ __php_fpm_vendor_name }}.ini.j2"
        dest: "{{ __php_fpm_etc }}/fpm/conf.d/99-trivet-{{ __php_fpm_vendor_name }}.ini"
        mode: "0600"
      - src: "{{ __php_fpm_vendor_name }}.ini.j2"
        dest: "{{ __php_fpm_etc }}/cli/conf.d/99-trivet-{{ __php_fpm_vendor_name }}.ini"
        group: "{{ trivet_application.user }}"
        mode: "0640"
      - "{{ __php_fpm_vendor.daemon_file }}"
    pending:
      - {reload: php-fpm, path: /fpm/}
      - {reload: application, path: /fpm/}
      - {reload: "{{ __php_fpm_vendor.unit }}", path: "^{{ __php_fpm_vendor.daemon_file.dest }}$"}
  no_log: true

# Needed if PHP was installed after the vendor's package, as in a Debian upgrade.
- name: Enable the PHP extension {{ __php_fpm_vendor_name }}
  trivet.commerce.command:
    script: |
      loaded() { php-fpm{{ php_fpm_version }} -m | grep -qx {{ __php_fpm_vendor_name }}; }
      loaded || {{ __php_fpm_vendor.enable }}
      loaded || {
        echo "PHP {{ php_fpm_version }} does not load {{ __php_fpm_vendor_name }}: see php-fpm{{ php_fpm_version }} -m, or remove the key" >&2
        exit 1
      }
  changed_when: true
  when: "'extension ' ~ __php_fpm_vendor_name not in __php_fpm_vendor_look.stdout_lines"

- name: Apply pending changes to the daemon of {{ __php_fpm_vendor_name }}
  trivet.commerce.reload:
    services:
      - name: "{{ __php_fpm_vendor.unit }}"
        script: systemctl daemon-reload && systemctl restart {{ __php_fpm_vendor.unit }}.service

- name: Start the daemon of {{ __php_fpm_vendor_name }}
  trivet.commerce.unit:
    name: "{{ __php_fpm_vendor.unit }}.service"
    state: started
    enabled: true
  when: not ansible_check_mode or __php_fpm_vendor.packages is subset(__php_fpm_vendor_look.stdout_lines)
