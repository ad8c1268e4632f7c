---
# Written by provider hetzner: where SSH reaches the machine, and its private interface.
ansible_host: 203.0.113.11
trivet_address: 10.0.0.11
trivet_interface: enp7s0
