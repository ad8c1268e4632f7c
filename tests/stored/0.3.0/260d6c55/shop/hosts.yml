---
# ansible_host: the machine's SSH host.
# trivet_address: its address in the nodes' private network.
# trivet_node_id: its number. The gateway address at the same position normally runs on this node.
all:
  children:
    trivet_nodes:
      hosts:
        shop-1: {ansible_host: 192.0.2.11, trivet_address: 192.0.2.11, trivet_node_id: 1}
        shop-2: {ansible_host: 192.0.2.12, trivet_address: 192.0.2.12, trivet_node_id: 2}
        shop-3: {ansible_host: 192.0.2.13, trivet_address: 192.0.2.13, trivet_node_id: 3}
    # Nodes with nginx and PHP-FPM only: trivet web scale-out writes them.
    trivet_web:
