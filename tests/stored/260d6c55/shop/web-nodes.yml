---
# Web nodes of this environment. Written by `trivet scale-out` and `trivet scale-in`; keep it with the inventory.
# The group of a node says how far it has come. To undo what was begun, run the other command, never edit this file.
all:
  children:
    trivet_web:
      children:
        trivet_web_serving:
          hosts:
            shop-web-1:
              ansible_host: 192.0.2.31
              trivet_node_id: 11
              trivet_web_given: false
