---
# SPDX-License-Identifier: GPL-3.0-or-later
# Configures the template container from which the application containers of branch environments are copied. It uses the same
# agent, PHP-FPM and nginx roles as a node. The template has no network and serves no requests.

- name: Configure the application template container
  hosts: trivet_nodes
  gather_facts: false
  any_errors_fatal: true
  vars:
    trivet_input_checked: true
    trivet_environment: integration
    trivet_domains: [localhost]
    trivet_interface: eth0
    trivet_gateway_addresses: []
    trivet_secrets: {redis_password: "", agent_channel_secret: "{{ application_secret }}"}
    # Each release has its own PHP-FPM pool; the inventory's pool is masked below.
    trivet_application:
      name: "{{ application_user }}"
      user: "{{ application_user }}"
      health_page: /
      socket: /run/php/unused.sock
      document_root: /var/empty
      front_controller: index
      entry_points: [index]
    trivet_sizing: "{{ {'cpus': 1, 'memory_mib': 1024, 'nodes': 1} | trivet.commerce.sizing }}"
    # Eight environments share a machine, so keep the number of idle children low.
    php_fpm_process_manager: dynamic
    php_fpm_max_children: 8
    php_fpm_opcache_mib: 96
    # A branch environment has only its release's extensions, and no profiler.
    php_fpm_extensions: []
    php_fpm_profiler_packages: []
    agent_heal: false
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Configure the agent
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: configure
        rolespec_validate: false

    - name: Configure PHP-FPM
      ansible.builtin.include_role:
        name: trivet.commerce.php_fpm
        tasks_from: configure
        rolespec_validate: false

    - name: Configure nginx
      ansible.builtin.include_role:
        name: trivet.commerce.nginx
        tasks_from: configure
        rolespec_validate: false

    - name: Replace the shared volume with a local directory
      trivet.commerce.files:
        directories:
          - {path: "{{ __application_shared }}"}
          - {path: /etc/systemd/system/trivet-cron.service.d}
        files:
          - {src: "{{ playbook_dir }}/templates/shared.service.j2", dest: /etc/systemd/system/trivet-shared.service}
          - {src: "{{ playbook_dir }}/templates/cron.conf.j2", dest: /etc/systemd/system/trivet-cron.service.d/services.conf}
        links:
          - path: /etc/systemd/system/multi-user.target.wants/trivet-shared.service
            target: /etc/systemd/system/trivet-shared.service
          - {path: "/etc/systemd/system/php{{ lookup('trivet.commerce.contract', 'php_fpm_version') }}-fpm.service", target: /dev/null}
          - {path: /etc/systemd/system/trivet-agent.service, target: /dev/null}
          - {path: /etc/systemd/system/trivet-heal.service, target: /dev/null}
          - {path: /etc/systemd/system/trivet-sizing.service, target: /dev/null}
      vars:
        __application_shared: "{{ lookup('trivet.commerce.contract', 'files_mount') }}"
