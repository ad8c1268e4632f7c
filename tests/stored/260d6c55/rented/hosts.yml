---
# ansible_host: where SSH reaches the machine. The provider writes it into host_vars/.
# trivet_address: its own address in the network that the nodes share.
# trivet_node_id: its number. Where there are gateway addresses, that of the same number is at home on it.
all:
  children:
    trivet_nodes:
      hosts:
        rented-1: {trivet_address: 10.0.0.11, trivet_node_id: 1}
    # Nodes with nginx and PHP-FPM only: trivet scale-out writes them.
    trivet_web:
