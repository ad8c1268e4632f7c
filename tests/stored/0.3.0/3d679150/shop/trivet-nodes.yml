---
# The nodes that `trivet grow` added. Keep this file with the inventory.
all:
  children:
    trivet_nodes:
      hosts:
        shop-2:
          ansible_host: 192.0.2.12
          trivet_address: 192.0.2.12
          trivet_node_id: 2
        shop-3:
          ansible_host: 192.0.2.13
          trivet_address: 192.0.2.13
          trivet_node_id: 3
