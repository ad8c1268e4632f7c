---
minor_changes:
  - agent - after an outage of all nodes, the database election begins as soon as every member has reported and Galera cannot recover by itself.
  - chaos - results count failures by kind of request, and record the last failed request and when each service served again.
    ``power-off-all`` also judges the last failed request.
  - rabbitmq - from the broker's next start, its schedulers are not bound to cores.
  - redis - a former primary starts without delay if too few Sentinels are running for a failover.
bugfixes:
  - agent - a long InnoDB crash recovery is no longer interrupted and repeated after an outage of all nodes.
  - agent - a node that returns late from a power cut no longer causes a needless database election.
  - rabbitmq - a starting broker retries its failed connections to the other members. Mnesia tries each only once.
