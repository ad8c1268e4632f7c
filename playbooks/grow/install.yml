---
# SPDX-License-Identifier: GPL-3.0-or-later
# The playbooks in this directory are the steps of `trivet grow`: docs/internals/grow.md.
# This one installs the packages on the new nodes, and lets them reach the first.

- name: Install the new nodes
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  vars:
    # One package transaction, as in site.yml. The defaults of the imported roles are in scope.
    base_packages_of_roles: >-
      {{ (files_packages + database_packages + redis_packages + search_packages + php_fpm_packages + nginx_packages + haproxy_packages
          + ((rabbitmq_enabled | bool) | ternary(rabbitmq_packages, []))
          + ((cache_enabled | bool) | ternary(cache_packages, []))) | unique | sort }}
    base_package_files_of_roles: "{{ search_package_files }}"
  tasks:
    # After a power loss during an installation, apt refuses to install anything else. dpkg alone cannot finish packages
    # whose dependencies are missing, and apt needs the file of a half-installed local package.
    - name: Complete an interrupted package installation
      trivet.commerce.command:
        script: |
          test -n "$(ls -A /var/lib/dpkg/updates; dpkg --audit)" || exit 0
          export DEBIAN_FRONTEND=noninteractive LC_ALL=C
          set --
          for file in /var/cache/trivet/*.deb; do
            ! dpkg-deb --fsys-tarfile "$file" >/dev/null 2>&1 || set -- "$@" "$file"
          done
          dpkg --configure --pending >/dev/null 2>&1
          apt-get --quiet=2 --yes --no-remove --fix-broken --option DPkg::Lock::Timeout=300 install "$@" && echo completed
      register: grow_packages
      changed_when: grow_packages.stdout | length > 0

    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Check that the existing node is listed first
      ansible.builtin.assert:
        that: hostvars[groups['trivet_nodes'] | first].trivet_node_id | int == 1
        fail_msg: Ansible reads trivet-nodes.yml before the file that lists the first node; rename that file to hosts.yml
        quiet: true

    - name: Validate the variables of the services
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
        tasks_from: validate
      loop: [files, database, redis, search, solr, rabbitmq, php_fpm, nginx, cache, haproxy, dns, gateway, acme, backup, metrics]
      loop_control:
        loop_var: grow_role
      when: grow_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'

    - name: Set up the system and the agent
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
      loop: [base, mesh, agent]
      loop_control:
        loop_var: grow_role

    - name: Install role files
      ansible.builtin.import_role: {name: trivet.commerce.files, tasks_from: install, rolespec_validate: false}

    - name: Install role database
      ansible.builtin.import_role: {name: trivet.commerce.database, tasks_from: install, rolespec_validate: false}

    - name: Install role redis
      ansible.builtin.import_role: {name: trivet.commerce.redis, tasks_from: install, rolespec_validate: false}

    - name: Install role search
      ansible.builtin.import_role: {name: trivet.commerce.search, tasks_from: install, rolespec_validate: false}

    - name: Install role rabbitmq
      ansible.builtin.import_role: {name: trivet.commerce.rabbitmq, tasks_from: install, rolespec_validate: false}

    - name: Install role nginx
      ansible.builtin.import_role: {name: trivet.commerce.nginx, tasks_from: install, rolespec_validate: false}

    - name: Install role php_fpm
      ansible.builtin.import_role: {name: trivet.commerce.php_fpm, tasks_from: install, rolespec_validate: false}

    - name: Install role cache
      ansible.builtin.import_role: {name: trivet.commerce.cache, tasks_from: install, rolespec_validate: false}

    - name: Install role haproxy
      ansible.builtin.import_role: {name: trivet.commerce.haproxy, tasks_from: install, rolespec_validate: false}

    # Otherwise a reboot would start them without their configuration. Their roles enable them again.
    - name: Disable the services at boot
      trivet.commerce.command:
        script: |
          for unit in glusterd haproxy mariadb nginx php{{ php_fpm_version }}-fpm rabbitmq-server varnish varnishncsa \
            {{ redis_engine }}-server {{ redis_engine }}-sentinel; do
            test "$(systemctl is-enabled $unit.service 2>/dev/null)" != enabled || systemctl disable --now $unit.service || exit
          done
      changed_when: true

- name: Let the new nodes reach the first
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Update the host names and the firewall
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: members

    - name: Update the mesh peers
      ansible.builtin.include_role:
        name: trivet.commerce.mesh
        tasks_from: configure
