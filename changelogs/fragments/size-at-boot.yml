---
minor_changes:
  - A node adapts its services to its CPUs and memory when it boots. A resize or restart runs Ansible only if configuration is pending.
  - After an outage of all nodes, two search nodes wait 10 s instead of a minute for the third (``search_recovery_after_time``). The first converge marks search for a restart.
bugfixes:
  - A rollout that cannot start a service says so if the disk is full.
