---
# Variables shared by all environments. Each inventory links to this file as group_vars/all/common.yml.
# `trivet converge` generates the secrets into group_vars/all/secrets.yml (ansible-vault, never in git).

# The node's private address and its interface.
trivet_address: "{{ ansible_host | default(inventory_hostname) }}"
trivet_interface: "{{ ansible_facts['default_ipv4']['interface'] | default('eth0') }}"

# Service settings computed from the node's actual CPU and memory (docs/sizing.md).
trivet_sizing: >-
  {{ {'cpus': ansible_facts['processor_nproc'], 'memory_mib': ansible_facts['memtotal_mb'],
      'nodes': groups['trivet_nodes'] | length,
      'web_nodes': groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | length,
      'web_only': inventory_hostname not in groups['trivet_nodes']} | trivet.commerce.sizing }}

# Networks that may use SSH.
trivet_admin_networks: ["0.0.0.0/0", "::/0"]

# The same on every supported Debian, so interpreter discovery is skipped.
ansible_python_interpreter: /usr/bin/python3
