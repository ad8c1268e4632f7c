---
minor_changes:
  - haproxy - ``db_reader`` shares the health checks and the maintenance state of ``db_writer``.
