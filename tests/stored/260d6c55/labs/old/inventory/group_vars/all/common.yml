---
# What every environment shares. Each inventory links here: inventories/<name>/group_vars/all/common.yml.
# Secrets are not here: `trivet converge` generates them into group_vars/all/secrets.yml (ansible-vault, never in git).

# The node's own private address and the interface that holds it.
trivet_address: "{{ ansible_host | default(inventory_hostname) }}"
trivet_interface: "{{ ansible_facts['default_ipv4']['interface'] | default('eth0') }}"

# Settings of the services that follow from what a node really has (docs/sizing.md).
trivet_sizing: >-
  {{ {'cpus': ansible_facts['processor_nproc'], 'memory_mib': ansible_facts['memtotal_mb'],
      'nodes': groups['trivet_nodes'] | length,
      'web_nodes': groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | length,
      'web_only': inventory_hostname not in groups['trivet_nodes']} | trivet.commerce.sizing }}

# Networks that may use SSH.
trivet_admin_networks: ["0.0.0.0/0", "::/0"]

# Connection: one interpreter on every supported Debian, so that nothing is probed.
ansible_python_interpreter: /usr/bin/python3
