---
# ansible_host: the machine's SSH host. The provider writes it into host_vars/.
# trivet_address: its address in the nodes' private network.
# trivet_node_id: its number. The gateway address at the same position normally runs on this node.
all:
  children:
    trivet_nodes:
      hosts:
        rented-1: {trivet_address: 10.0.0.11, trivet_node_id: 1}
    # Nodes with nginx and PHP-FPM only: trivet web scale-out writes them.
    trivet_web:
