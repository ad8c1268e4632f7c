---
# Runs exactly what users run.
- name: Converge every node
  ansible.builtin.import_playbook: ../../playbooks/site.yml
