---
minor_changes:
  - deploy - the time to unpack a Magento release grows linearly with its number of directories.
  - php_fpm - commands run without opcache, which shortens hooks and crons. ``opcache.enable_cli`` in your ``php.ini`` turns it on again.
  - db load - reports its progress, and skips ``DISABLE KEYS`` and ``ENABLE KEYS``, which blocked all nodes.
  - haproxy - ``haproxy_health_check_interval_seconds`` sets how often the health page is requested.
bugfixes:
  - converge - a mail relay password no longer hides the error message when another file of the host fails validation.
  - deploy - points to the nginx log when a page of the new release returns 403 or 404.
  - rollout - no longer waits for a web node's proxy to use a backend that it does not have.
  - haproxy - when all web servers are too busy to pass their health checks, requests wait for up to 60 s instead of getting 503.
  - rollout - a single slow page, for example from a cold cache, no longer halts or blocks a change.
