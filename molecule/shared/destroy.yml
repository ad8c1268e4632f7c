---
- name: Destroy the scenario's lab
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Remove the lab
      ansible.builtin.command:
        cmd: "trivet lab down {{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LAB') }}"
      changed_when: true
