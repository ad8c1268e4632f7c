---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the grid settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the Git and build tools
  ansible.builtin.import_tasks: install.yml

- name: Configure an additional grid machine
  ansible.builtin.include_tasks: member.yml
  when: inventory_hostname != __grid_first

- name: Configure the first grid machine
  when: inventory_hostname == __grid_first
  block:
    - name: Configure the Git account and repositories
      ansible.builtin.import_tasks: configure.yml

    - name: Give this machine deploy access to the environment
      ansible.builtin.import_tasks: environment.yml

    # After the inventory is installed, because its nodes report a failed order.
    - name: Enable or disable ACME for the router's certificate
      ansible.builtin.include_role:
        name: trivet.commerce.acme
      vars:
        acme_enabled: "{{ __grid_orders }}"
        acme_domains: "{{ __grid_certified }}"
        trivet_input_checked: true
      when: __grid_orders or 'lego' in ansible_facts['packages'] | default({})

    - name: Set up the console
      ansible.builtin.include_tasks: console.yml
      when: grid_console | bool

    - name: Find the units of a disabled console
      trivet.commerce.command:
        script: for unit in {{ __grid_console_units | join(' ') }}; do test ! -f /etc/systemd/system/$unit || echo $unit; done
      register: __grid_console_left
      changed_when: false
      check_mode: false
      when: not grid_console | bool

    - name: Stop the disabled console
      trivet.commerce.unit:
        name: "{{ __grid_console_left.stdout_lines }}"
        state: stopped
        enabled: false
      when: __grid_console_left.stdout_lines | default([]) | length > 0

    - name: Connect to the other grid machines
      ansible.builtin.include_tasks: members.yml
      when: __grid_members | length > 0

    - name: Enable or disable replication of branch environments
      trivet.commerce.command:
        script: |
          systemctl daemon-reload
          state=$(systemctl is-active {{ __grid_timer }} || :)
          if test {{ (__grid_members | length > 0 and grid_replicate_hours | int > 0) | ternary('yes', 'no') }} = yes; then
            test "$state" = active || { systemctl enable --quiet --now {{ __grid_timer }} && echo begun; }
          elif test "$state" = active; then
            systemctl disable --quiet --now {{ __grid_timer }}
            echo ended
          fi
      register: __grid_replicates
      changed_when: __grid_replicates.stdout | length > 0
      vars:
        __grid_timer: trivet-replicate.timer
