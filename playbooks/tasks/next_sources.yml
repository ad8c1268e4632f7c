---
# SPDX-License-Identifier: GPL-3.0-or-later
# Writes the node's package sources for rotation_release into a separate directory. check_upgrade.yml tests them there, and
# upgrade.yml activates them. php_source and database_source are checked and written from the inventory instead.
- name: Write the package sources of the new release
  trivet.commerce.command:
    script: |
      set -eu
      rm -rf {{ next_sources }}
      mkdir -p {{ next_sources }}/sources.list.d {{ next_sources }}/lists/partial
      cd /etc/apt
      for file in sources.list sources.list.d/*.list sources.list.d/*.sources; do
        case "$file" in */trivet-php.sources | */trivet-database.sources) continue ;; esac
        test ! -f "$file" || sed 's/\b{{ own }}\b/{{ rotation_release }}/g' "$file" >{{ next_sources }}/"$file"
      done
  changed_when: false
  vars:
    own: "{{ lookup('trivet.commerce.contract', 'base_debian_release') }}"
