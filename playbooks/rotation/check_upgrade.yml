---
# SPDX-License-Identifier: GPL-3.0-or-later
# Has apt try on every node that is to be upgraded whether it could be, before one is taken out. It fetches the lists of the new
# release into a folder of their own, and installs nothing.

- name: Check what the controller has for the new release
  hosts: trivet_nodes
  gather_facts: false
  vars:
    base_debian_release: "{{ rotation_release }}"
  tasks:
    - name: Read the installed packages
      trivet.commerce.node_facts:
        packages: true

    - name: Check that the new Debian accepts the search engine's repository
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: check_vendor_release

    - name: Check that there is the search engine that goes with it
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: package_there

- name: Try the upgrade
  hosts: trivet_nodes
  become: true
  gather_facts: false
  vars:
    next_sources: /var/lib/trivet/next-sources
    # What the packages of a new release take at most beside those of the old one.
    room_mib: 3072
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:

    - name: Check that the sources of PHP and MariaDB support the new release
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: check_sources
      vars:
        __base_sources: "{{ lookup('trivet.commerce.package_sources', release=rotation_release) }}"

    - name: Write the package sources of the new release
      ansible.builtin.include_tasks: ../tasks/next_sources.yml

    - name: Have apt try the upgrade
      trivet.commerce.command:
        script: |
          export LC_ALL=C DEBIAN_FRONTEND=noninteractive
          try() {
            said=$(apt-get -o Dir::Etc::SourceList={{ next_sources }}/sources.list -o Dir::Etc::SourceParts={{ next_sources }}/sources.list.d \
              -o Dir::State::Lists={{ next_sources }}/lists -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "$@" 2>&1) && return
            echo "$said" | grep -E '^(E|Err):|unmet|Depends' >&2 || echo "$said" | tail -n 5 >&2
            exit 1
          }
          room=$(df --output=avail --block-size=1M /usr /var | sort -n | sed -n '/[0-9]/{p;q}')
          test "$room" -ge {{ room_mib }} || { echo "$room MiB are free, and an upgrade needs {{ room_mib }}" >&2; exit 1; }
          try --quiet --error-on=any update
          try --quiet --simulate full-upgrade
          echo "$said" | grep -q '^Inst base-files .*({{ rotation_version }}' ||
            { echo "its package sources do not lead to Debian {{ rotation_version }}" >&2; exit 1; }
          rm -rf {{ next_sources }}
      changed_when: false
