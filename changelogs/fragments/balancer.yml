---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - gateway - ``trivet_gateway_mode`` ``balancer`` puts the nodes behind a load balancer, for networks where ARP cannot move an
    address. Rollouts wait for the load balancer.
  - doctor - tests before the first converge whether a gateway address can move between nodes, and recommends a gateway mode.
  - lab - ``trivet lab up --balancer`` adds a load balancer whose health checks are as slow as a cloud provider's.
