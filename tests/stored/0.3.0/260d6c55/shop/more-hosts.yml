---
trivet_edge: {hosts: {shop-edge: {ansible_host: 192.0.2.41, trivet_address: 192.0.2.41}}}
trivet_grid: {hosts: {shop-grid: {ansible_host: 192.0.2.51, trivet_address: 192.0.2.51}}}
