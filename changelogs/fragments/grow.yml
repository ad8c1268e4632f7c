minor_changes:
  - init - production and staging can start on one server, without gateway addresses (``trivet_gateway_mode`` ``direct``, or
    ``--provider hetzner --one-server``). ``node restart`` and ``node patch`` work there, with a stated outage.
  - grow - add ``trivet grow``, which turns one node into three without downtime.
  - base - the firewall lets builds run on a node. A converge refuses an inventory with another number of nodes than the node knows.
  - search - a single node behind a load balancer no longer uses single-node discovery, and is marked for a restart.
  - nginx - the access log is flushed every second instead of every five.
bugfixes:
  - rollouts - one slow response of another node no longer halts a rollout just before a node stops.
