---
# Written by provider hetzner: the machine's SSH address and private interface.
ansible_host: 203.0.113.11
trivet_address: 10.0.0.11
trivet_interface: enp7s0
