---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Verify the vendor's repository
  ansible.builtin.include_tasks: check_vendor.yml

- name: Write the vendor's apt source
  trivet.commerce.files:
    directories:
      - {path: /etc/apt/keyrings}
    files:
      - {content: "{{ lookup('ansible.builtin.file', search_repository_key_file) }}\n", dest: "{{ __search_keyring }}"}
      - {src: vendor.sources.j2, dest: /etc/apt/sources.list.d/trivet-search.sources}
      # Pin the engine to search_version during a full package upgrade.
      - content: |
          Package: {{ search_engine }}
          Pin: version {{ search_version }}*
          Pin-Priority: 999
        dest: /etc/apt/preferences.d/trivet-search

- name: Install the vendor's package
  ansible.builtin.apt:
    name: "{{ search_engine }}={{ search_version }}"
    update_cache: true
    install_recommends: false
    allow_downgrade: false
    policy_rc_d: 101
  environment:
    DISABLE_INSTALL_DEMO_CONFIG: "true"
    # Before 2.19.6 and 3.7.0, the package ignores that, and demands a password for a security plugin that stays off.
    OPENSEARCH_INITIAL_ADMIN_PASSWORD: "Aa1-{{ lookup('ansible.builtin.password', '/dev/null', length=32, chars=['ascii_letters', 'digits']) }}"
  when: not ansible_check_mode

# The package's install script edits this file, so dpkg keeps the old one. OpenSearch 3 does not start with version 2's options.
- name: Use the new package's JVM options
  trivet.commerce.command:
    script: |
      file=/etc/{{ search_engine }}/jvm.options
      test ! -e "$file.dpkg-dist" || { cat "$file.dpkg-dist" >"$file" && rm "$file.dpkg-dist" && echo taken; }
    drift_check: ""
  register: __search_options
  changed_when: __search_options.stdout | length > 0
  when: not ansible_check_mode
