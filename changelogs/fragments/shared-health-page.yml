---
minor_changes:
  - nginx - the health checks of all proxies share one run of a PHP health page per second.
