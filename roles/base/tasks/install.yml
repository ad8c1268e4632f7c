---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the node
  ansible.builtin.include_tasks: look.yml
  when: __base_look is not defined

# Must precede the Postfix package: an application process that calls Postfix's sendmail hangs forever.
- name: Replace Postfix's sendmail
  when:
    - __base_mail_queued
    - "'diverted' not in __base_look.stdout_lines"
  block:
    - name: Divert Postfix's sendmail
      trivet.commerce.command:
        script: |
          set -e
          dpkg-divert --quiet --local --no-rename --divert {{ __base_sendmail_of_postfix }} --add {{ __base_sendmail.dest }}
          test ! -e {{ __base_sendmail.dest }} || cp --archive {{ __base_sendmail.dest }} {{ __base_sendmail_of_postfix }}
      changed_when: true

    - name: Write the sendmail wrapper
      trivet.commerce.files:
        files: ["{{ __base_sendmail }}"]

- name: Configure the package sources
  when: __base_has_sources or 'sources' in __base_look.stdout_lines
  block:
    - name: Write or remove sources, keys and apt preferences
      trivet.commerce.files:
        directories: [{path: /etc/apt/keyrings}]
        files: "{{ __base_sources.files }}"
        absent: "{{ __base_sources.absent }}"
      register: __base_sources_written

    - name: Fetch the package lists of the changed sources # noqa: no-handler
      ansible.builtin.include_tasks: update_lists.yml
      when: __base_sources_written is changed

- name: Install missing packages
  when: __base_missing_packages | length + __base_missing_package_files | length > 0
  block:
    - name: Prevent packages from starting services
      trivet.commerce.files:
        directories:
          - {path: "{{ __base_package_cache }}"}
        files: "{{ __base_package_policy }}"

    - name: Copy the local package files
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ __base_package_cache }}/"
        mode: "0644"
      loop: "{{ __base_missing_package_files }}"

    - name: Fetch the package lists
      ansible.builtin.import_tasks: update_lists.yml

    # The apt module cannot install named packages and files in one transaction.
    - name: Install the packages of every role in one transaction
      trivet.commerce.command:
        script: |
          set -u
          export DEBIAN_FRONTEND=noninteractive LC_ALL=C
          output=$(mktemp)
          apt-get --quiet=2 --yes --option DPkg::Lock::Timeout=300 install {{ __base_transaction | map('quote') | join(' ') }} >"$output" 2>&1
          code=$?
          test $code = 0 || tail -n 25 "$output" >&2
          rm -f "$output"
          exit $code
      changed_when: true
      vars:
        __base_transaction: >-
          {{ __base_missing_packages
             + __base_missing_package_files | map('basename') | map('regex_replace', '^', __base_package_cache ~ '/') | list }}

    - name: Report the packages that would be installed
      ansible.builtin.debug:
        msg: "{{ (__base_missing_packages + __base_missing_package_files) | join(', ') }}"
      changed_when: true
      when: ansible_check_mode

    - name: Inspect the node again
      ansible.builtin.include_tasks: look.yml
