---
- name: Create the scenario's lab
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    scenario_lab: "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LAB') }}"
    scenario_release: "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_RELEASE') }}"
    scenario_inventory: "{{ lookup('ansible.builtin.env', 'MOLECULE_SCENARIO_DIRECTORY') }}/inventory"
    lab_inventory: "{{ lookup('ansible.builtin.env', 'TRIVET_LABS') | default('/var/lib/trivet/labs', true) }}/{{ scenario_lab }}/inventory"
  tasks:
    - name: Start the lab
      ansible.builtin.command:
        argv: >-
          {{ ['trivet', 'lab', 'up', scenario_lab, '--like', lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LIKE'), '--json']
             + (['--release', scenario_release] if scenario_release else []) }}
      changed_when: true

    # `trivet status LAB` reads the lab's own inventory, so that needs the scenario's settings and their secrets.
    - name: Create the host_vars directory
      ansible.builtin.file:
        path: "{{ lab_inventory }}/host_vars"
        state: directory
        mode: "0755"

    - name: Copy the scenario's settings to the lab
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ lab_inventory }}/{{ item | relpath(scenario_inventory) }}"
        mode: "0644"
      loop: >-
        {{ query('ansible.builtin.fileglob', scenario_inventory ~ '/group_vars/all/*.yml', scenario_inventory ~ '/host_vars/*.yml')
           | reject('ansible.builtin.link') }}

    - name: Generate the secrets that the scenario needs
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

    # `trivet lab up` builds only the default engine's package.
    - name: Build the package of the scenario's search engine
      ansible.builtin.command:
        argv:
          - "{{ playbook_dir }}/../../packaging/search/build"
          - --engine
          - "{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_ENGINE') }}"
      when: lookup('ansible.builtin.env', 'TRIVET_SCENARIO_ENGINE') != ''
      changed_when: false
