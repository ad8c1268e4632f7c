---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the Debian release
  ansible.builtin.import_tasks: check_vendor_release.yml

- name: Read the fingerprint of the vendor's key
  ansible.builtin.command:
    argv: [gpg, --show-keys, --with-colons, "{{ search_repository_key_file }}"]
  register: __search_key
  delegate_to: localhost
  vars:
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  become: false
  run_once: true
  changed_when: false
  check_mode: false

- name: Check the fingerprint of the vendor's key
  ansible.builtin.assert:
    that: __search_fingerprints | sort == (search_repository_key_fingerprint | regex_replace('\s', '') | upper).split(',') | sort
    fail_msg: >-
      {{ search_repository_key_file }} contains {{ __search_fingerprints }}, which does not match search_repository_key_fingerprint.
      For several keys, separate their fingerprints with commas.
    quiet: true
  vars:
    # The line after "pub" has the primary key's fingerprint. Subkey fingerprints follow "sub".
    __search_fingerprints: "{{ __search_key.stdout | regex_findall('(?m)^pub:.*\\nfpr:+([0-9A-F]+):') }}"

- name: Verify the vendor repository's signature and version
  trivet.commerce.command:
    script: |
      work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT && chmod 755 "$work" && mkdir "$work/partial" "$work/sources" || exit
      printf '%s\n' {{ lookup('ansible.builtin.file', search_repository_key_file) | quote }} >"$work/key.asc"
      printf '%s\n' {{ lookup('ansible.builtin.template', 'vendor.sources.j2') | quote }} |
        sed "s|^Signed-By:.*|Signed-By: $work/key.asc|" >"$work/sources/search.sources"
      set -- -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources" -o "Dir::State::Lists=$work" -o Dir::Cache::pkgcache=
      if ! apt-get "$@" --error-on=any --quiet=2 update; then
        echo "Each major version has its own key. Add that of {{ search_engine }} {{ search_version }} to search_repository_key_file." >&2
        exit 1
      fi
      apt-cache "$@" show {{ search_engine }}={{ search_version }} 2>/dev/null | grep -q . ||
        { echo "{{ search_repository_source }} has no {{ search_engine }} {{ search_version }}" >&2; exit 1; }
    drift_check: ""
  changed_when: false
  check_mode: false
