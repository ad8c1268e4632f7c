---
# ansible_host: where SSH reaches the machine.
# trivet_address: its own address in the network that the nodes share.
# trivet_node_id: its number. Where there are gateway addresses, that of the same number is at home on it.
all:
  children:
    trivet_nodes:
      hosts:
        shop-1: {ansible_host: 192.0.2.11, trivet_address: 192.0.2.11, trivet_node_id: 1}
        shop-2: {ansible_host: 192.0.2.12, trivet_address: 192.0.2.12, trivet_node_id: 2}
        shop-3: {ansible_host: 192.0.2.13, trivet_address: 192.0.2.13, trivet_node_id: 3}
    # Nodes with nginx and PHP-FPM only: trivet scale-out writes them.
    trivet_web:
