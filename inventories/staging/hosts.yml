---
# Staging: production's topology on separate nodes, so that its load never affects production. The nodes may be system
# containers or virtual machines on the same hosts as production's.
# Replace the example addresses (RFC 5737) with your machines'.
all:
  vars:
    trivet_environment: staging
    trivet_domains: [staging.shop.example]
    trivet_size: "6"
    trivet_gateway_addresses: [198.51.100.21, 198.51.100.22, 198.51.100.23]
    trivet_provider: command
    ansible_user: root
  children:
    trivet_nodes:
      hosts:
        staging-1: {ansible_host: 198.51.100.11, trivet_node_id: 1}
        staging-2: {ansible_host: 198.51.100.12, trivet_node_id: 2}
        staging-3: {ansible_host: 198.51.100.13, trivet_node_id: 3}
    trivet_web:
