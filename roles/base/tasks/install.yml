---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Look at the node
  ansible.builtin.include_tasks: look.yml
  when: __base_look is not defined

# Before Postfix brings its own: a process of the application that calls that one never ends.
- name: Keep the name of sendmail from Postfix
  when:
    - __base_mail_queued
    - "'diverted' not in __base_look.stdout_lines"
  block:
    - name: Have Postfix's sendmail under another name
      trivet.commerce.command:
        script: |
          set -e
          dpkg-divert --quiet --local --no-rename --divert {{ __base_sendmail_of_postfix }} --add {{ __base_sendmail.dest }}
          test ! -e {{ __base_sendmail.dest }} || cp --archive {{ __base_sendmail.dest }} {{ __base_sendmail_of_postfix }}
      changed_when: true

    - name: Write the sendmail of the application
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

- name: Install what is missing
  when: __base_missing_packages | length + __base_missing_package_files | length > 0
  block:
    - name: Keep packages from starting services by themselves
      trivet.commerce.files:
        directories:
          - {path: "{{ __base_package_cache }}"}
        files: "{{ __base_package_policy }}"

    - name: Copy the packages that no repository has
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ __base_package_cache }}/"
        mode: "0644"
      loop: "{{ __base_missing_package_files }}"

    - name: Fetch the package lists
      ansible.builtin.import_tasks: update_lists.yml

    # Ansible's module cannot install by name and from a file in one transaction.
    - name: Install the packages of every role in one transaction
      trivet.commerce.command:
        script: |
          set -u
          export DEBIAN_FRONTEND=noninteractive LC_ALL=C
          said=$(mktemp)
          apt-get --quiet=2 --yes --option DPkg::Lock::Timeout=300 install {{ __base_transaction | map('quote') | join(' ') }} >"$said" 2>&1
          code=$?
          test $code = 0 || tail -n 25 "$said" >&2
          rm -f "$said"
          exit $code
      changed_when: true
      vars:
        __base_transaction: >-
          {{ __base_missing_packages
             + __base_missing_package_files | map('basename') | map('regex_replace', '^', __base_package_cache ~ '/') | list }}

    - name: Tell which packages would be installed
      ansible.builtin.debug:
        msg: "{{ (__base_missing_packages + __base_missing_package_files) | join(', ') }}"
      changed_when: true
      when: ansible_check_mode

    - name: Look again
      ansible.builtin.include_tasks: look.yml
