---
# Integration: all services on one node, for development. There is no redundancy.
# Replace the example addresses (RFC 5737) with your machine's.
all:
  vars:
    trivet_environment: integration
    trivet_domains: [integration.shop.example]
    trivet_size: "6"
    trivet_gateway_addresses: [203.0.113.21]
    trivet_provider: command
    ansible_user: root
  children:
    trivet_nodes:
      hosts:
        integration-1: {ansible_host: 203.0.113.11, trivet_node_id: 1}
    trivet_web:
