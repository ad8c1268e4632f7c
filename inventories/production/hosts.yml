---
# Production: three redundant nodes, each with the whole stack, behind three fixed gateway addresses.
# The addresses are documentation addresses (RFC 5737): put your machines' own here.
all:
  vars:
    trivet_environment: production
    trivet_domains: [shop.example]
    # CPU total of the three nodes: 6, 12, 24, 48 or 96 (docs/sizing.md).
    trivet_size: "6"
    # Item 1 is at home on the node whose trivet_node_id is 1, and so on. They move between the nodes by VRRP,
    # so they must belong to the nodes' network and to no machine.
    trivet_gateway_addresses: [192.0.2.21, 192.0.2.22, 192.0.2.23]
    # Who makes the machines larger: command (your program, trivet_provider_command), aws (Amazon EC2, trivet_aws_*)
    # or incus. See docs/how-to/providers.md.
    trivet_provider: command
    ansible_user: root
  children:
    trivet_nodes:
      hosts:
        production-1: {ansible_host: 192.0.2.11, trivet_node_id: 1}
        production-2: {ansible_host: 192.0.2.12, trivet_node_id: 2}
        production-3: {ansible_host: 192.0.2.13, trivet_node_id: 3}
    # Nodes with nginx and PHP-FPM only; none to begin with.
    trivet_web:
