---
# One node for tests/applications/runtime.
# The addresses are documentation addresses (RFC 5737).
all:
  vars:
    trivet_environment: runtime
    trivet_domains: [runtime.example]
    trivet_size: "6"
    trivet_gateway_addresses: [203.0.113.21]
    trivet_provider: command
    ansible_user: root
  children:
    trivet_nodes:
      hosts:
        runtime-1: {ansible_host: 203.0.113.11, trivet_node_id: 1}
    trivet_web:
