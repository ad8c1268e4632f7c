---
# SPDX-License-Identifier: GPL-3.0-or-later
# Simulates the Debian upgrade with apt on every affected node before any is drained. Downloads the new release's package lists
# into a separate directory and installs nothing.

- name: Check the search engine packages for the new release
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

    - name: Check that the search engine package is available
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: package_there

- name: Simulate the upgrade
  hosts: trivet_nodes
  become: true
  gather_facts: false
  vars:
    next_sources: /var/lib/trivet/next-sources
    # Maximum extra disk space that the packages of the new release need.
    room_mib: 3072
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Check that the PHP and MariaDB sources support the new release
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: check_sources
      vars:
        __base_sources: "{{ lookup('trivet.commerce.package_sources', release=rotation_release) }}"

    - name: Write the package sources of the new release
      ansible.builtin.include_tasks: ../tasks/next_sources.yml

    - name: Simulate the upgrade with apt
      trivet.commerce.command:
        script: |
          export LC_ALL=C DEBIAN_FRONTEND=noninteractive
          try() {
            output=$(apt-get -o Dir::Etc::SourceList={{ next_sources }}/sources.list -o Dir::Etc::SourceParts={{ next_sources }}/sources.list.d \
              -o Dir::State::Lists={{ next_sources }}/lists -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "$@" 2>&1) && return
            echo "$output" | grep -E '^(E|Err):|unmet|Depends' >&2 || echo "$output" | tail -n 5 >&2
            exit 1
          }
          room=$(df --output=avail --block-size=1M /usr /var | sort -n | sed -n '/[0-9]/{p;q}')
          test "$room" -ge {{ room_mib }} || { echo "only $room MiB of disk space is free; an upgrade needs {{ room_mib }} MiB" >&2; exit 1; }
          try --quiet --error-on=any update
          try --quiet --simulate full-upgrade
          echo "$output" | grep -q '^Inst base-files .*({{ rotation_version }}' ||
            { echo "the package sources do not provide Debian {{ rotation_version }}" >&2; exit 1; }
          rm -rf {{ next_sources }}
      changed_when: false
