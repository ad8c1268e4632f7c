---
minor_changes:
  - A node adapts its services to its CPUs and memory when it boots. An ordinary resize or restart runs no playbook.
  - The first converge after this upgrade marks the search engine for a restart, because its files have changed.
bugfixes:
  - A rollout that cannot start a service says so if the disk is full.
