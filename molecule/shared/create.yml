---
- name: Bring the scenario's lab up
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    scenario_lab: "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LAB') }}"
    scenario_release: "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_RELEASE') }}"
    scenario_inventory: "{{ lookup('ansible.builtin.env', 'MOLECULE_SCENARIO_DIRECTORY') }}/inventory"
    lab_inventory: "{{ lookup('ansible.builtin.env', 'TRIVET_LABS') | default('/var/lib/trivet/labs', true) }}/{{ scenario_lab }}/inventory"
  tasks:
    - name: Bring the lab up
      ansible.builtin.command:
        argv: >-
          {{ ['trivet', 'lab', 'up', scenario_lab, '--like', lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LIKE'), '--json']
             + (['--release', scenario_release] if scenario_release else []) }}
      changed_when: true

    # `trivet status LAB` judges by the lab's own inventory, and generates the secrets of what that turns on.
    - name: Make room for settings of single hosts
      ansible.builtin.file:
        path: "{{ lab_inventory }}/host_vars"
        state: directory
        mode: "0755"

    - name: Give the lab the settings of the scenario
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ lab_inventory }}/{{ item | relpath(scenario_inventory) }}"
        mode: "0644"
      loop: >-
        {{ query('ansible.builtin.fileglob', scenario_inventory ~ '/group_vars/all/*.yml', scenario_inventory ~ '/host_vars/*.yml')
           | reject('ansible.builtin.link') }}

    - name: Generate the secrets of what the scenario turns on
      ansible.builtin.command:
        argv:
          - python
          - -c
          - |
            import sys
            from trivet.machines.ansible import load_environment
            from trivet.machines.ansible.secrets import ensure_secrets
            ensure_secrets(load_environment(sys.argv[1]))
          - "{{ scenario_lab }}"
      changed_when: true

    # `trivet lab up` has that of the default engine.
    - name: Build the package of the scenario's search engine
      ansible.builtin.command:
        argv:
          - "{{ playbook_dir }}/../../packaging/search/build"
          - --engine
          - "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_ENGINE') }}"
      when: lookup('ansible.builtin.env', 'TRIVET_SCENARIO_ENGINE') != ''
      changed_when: false
