---
minor_changes:
  - haproxy - checks search and Redis replicas every 3 s, and counts a client's failed connection as a failed check.
