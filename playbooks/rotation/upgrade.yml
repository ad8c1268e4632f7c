---
# SPDX-License-Identifier: GPL-3.0-or-later
# Brings one node, whose services are stopped, to another release of Debian. Run by the rotation with --limit; the provider
# restarts the machine afterwards, and the step start configures its services for the versions that it has then.

- name: Bring the node to its next release of Debian
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    next_sources: /var/lib/trivet/next-sources
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:

    - name: Write the package sources of the new release
      ansible.builtin.include_tasks: ../tasks/next_sources.yml

    - name: Put them in their place
      trivet.commerce.command:
        script: |
          set -eu
          cd {{ next_sources }}
          for file in sources.list sources.list.d/*; do
            test ! -f "$file" || cat "$file" >/etc/apt/"$file"
          done
          rm -rf {{ next_sources }}
      changed_when: true

    # The inventory's settings may be newer than the last converge, and decide which PHP and MariaDB the upgrade keeps.
    - name: Write the sources of PHP and MariaDB for the new release
      trivet.commerce.files:
        directories: [{path: /etc/apt/keyrings}]
        files: "{{ rotation_sources.files }}"
        absent: "{{ rotation_sources.absent }}"
      vars:
        rotation_sources: "{{ lookup('trivet.commerce.package_sources', release=rotation_release) }}"

    # What it says goes to a file: it goes on when the runner dies, and a resumption waits for it, and does what is left.
    # An SSH daemon whose program was exchanged takes no new login until it is restarted, which no package may do here.
    # Source: release notes of Debian 13, "Things to be aware of while upgrading".
    - name: Upgrade every package
      trivet.commerce.command:
        script: |
          set -u
          log=/var/log/trivet-upgrade.log
          export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_SUSPEND=1 LC_ALL=C
          apt() {
            apt-get --quiet=2 --yes -o DPkg::Lock::Timeout=1800 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
              -o DPkg::Post-Invoke::='! /usr/sbin/sshd -t || systemctl try-restart ssh.service || :' "$@" >>"$log" 2>&1 && return
            code=$?
            tail -n 25 "$log" >&2
            exit $code
          }
          echo "$(date --iso-8601=seconds) to {{ rotation_release }}" >>"$log"
          exec 9>/run/trivet-upgrade.lock
          flock 9
          dpkg --configure -a >>"$log" 2>&1
          apt --fix-broken install
          apt -o Acquire::Retries=3 --error-on=any update
          apt full-upgrade
      changed_when: true

- name: Set the node up for its new release
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Install and configure what the new release has under other names
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: "{{ rotation_tasks }}"
      loop: [install, configure]
      loop_control:
        loop_var: rotation_tasks

    - name: Install the packages of every service
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: install
      loop: [agent, files, database, redis, search, php_fpm, nginx, haproxy, gateway, backup]
      loop_control:
        loop_var: rotation_role

    - name: Let go of what only the old release had
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: leave_former
      loop: [files, redis, php_fpm, search]
      loop_control:
        loop_var: rotation_role

    # The machine is about to start with them: what the packages bring must not, and the agent has to know what the node runs.
    - name: Configure what has other units now
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: configure
      loop: [agent, redis, php_fpm]
      loop_control:
        loop_var: rotation_role

    - name: Have the agent ready for the Python of the new release
      trivet.commerce.command:
        argv: [python3, -I, -S, /usr/local/lib/trivet/agent.pyz, compile]
      changed_when: true
