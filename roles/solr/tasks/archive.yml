---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Create the Solr archive directory
  trivet.commerce.files:
    directories:
      - {path: "{{ __solr_archive | dirname | dirname }}"}
      - {path: "{{ __solr_archive | dirname }}"}

- name: Download the Solr archive
  ansible.builtin.get_url:
    url: "{{ solr_archive }}"
    dest: "{{ __solr_archive }}"
    checksum: "sha512:{{ solr_archive_sha512 }}"
    mode: "0644"
    timeout: 60
  when:
    - solr_archive is not abs
    - not ansible_check_mode

- name: Copy the Solr archive from the controller
  ansible.builtin.copy:
    src: "{{ solr_archive }}"
    dest: "{{ __solr_archive }}"
    mode: "0644"
    validate: >-
      sh -c 'sha512sum <"$0" | grep -q "^{{ solr_archive_sha512 }} " || { echo "checksum does not match solr_archive_sha512" >&2; exit 1; }' %s
  when:
    - solr_archive is abs
    - not ansible_check_mode

# Branch environments use whichever archive is present.
- name: Remove the archives of other Solr versions
  trivet.commerce.command:
    argv: [find, "{{ __solr_archive | dirname }}", -name, "solr-*.tgz", -not, -path, "{{ __solr_archive }}", -print, -delete]
    drift_check: ""
  register: __solr_removed
  changed_when: __solr_removed.stdout != ""
  when: not ansible_check_mode
