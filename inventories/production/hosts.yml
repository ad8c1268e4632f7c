---
# Production: three redundant nodes, each with the whole stack, behind three fixed gateway addresses.
# Replace the example addresses (RFC 5737) with your machines'.
all:
  vars:
    trivet_environment: production
    trivet_domains: [shop.example]
    # CPU total of the three nodes: 6, 12, 24, 48 or 96 (docs/sizing.md).
    trivet_size: "6"
    # The first address prefers the node with trivet_node_id 1, and so on. They move between the nodes by VRRP,
    # so they must be unused addresses in the nodes' network.
    trivet_gateway_addresses: [192.0.2.21, 192.0.2.22, 192.0.2.23]
    # The provider that resizes machines: command (your program, trivet_provider_command), aws (Amazon EC2, trivet_aws_*)
    # or incus. See docs/how-to/providers.md.
    trivet_provider: command
    ansible_user: root
  children:
    trivet_nodes:
      hosts:
        production-1: {ansible_host: 192.0.2.11, trivet_node_id: 1}
        production-2: {ansible_host: 192.0.2.12, trivet_node_id: 2}
        production-3: {ansible_host: 192.0.2.13, trivet_node_id: 3}
    # Nodes with only nginx and PHP-FPM; initially none.
    trivet_web:
