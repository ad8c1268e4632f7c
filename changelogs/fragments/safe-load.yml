---
minor_changes:
  - >-
    ``trivet db load`` loads into a scratch database, verifies it and swaps it in, with or without ``--replace``, and also for
    branches. ``trivet db previous`` restores or removes what it replaced.
  - "``trivet converge`` prints the secrets that it generates. ``--regenerate-secret NAME`` replaces a lost one."
  - The prompt of a change says when its probe will place orders.
breaking_changes:
  - >-
    ``trivet db load`` refuses a file that creates tables and also changes others, because a failure could not be undone.
    Split it, or run it with ``trivet db sql``.
security_fixes:
  - >-
    From the next deploy, access to Magento's private media directories, and to scripts and dumps in mounts, is denied. List exceptions
    under ``public`` in ``.trivet.yaml``.
  - Cart and account pages are not cached after a store code or ``/index.php``.
  - >-
    HAProxy replaces ``Fastly-Client-IP``, ``CF-Connecting-IP`` and similar headers by the client's address. Behind a CDN, set
    ``haproxy_cdn_networks``.
bugfixes:
  - A rollout no longer halts when it queries RabbitMQ during a health check, or when a resized machine is slow to accept SSH.
  - The gateway works on an interface with a dot in its name, such as ``eth0.100``.
  - "``git push`` accepts old history with zero-padded file modes or malformed authors and dates."
  - "``RemoteCommand``, ``LocalCommand`` and ``RequestTTY`` in the SSH configuration no longer break commands."
  - A Magento on an unlisted MariaDB no longer runs ``setup:upgrade`` at every deploy.
  - "``trivet sync`` imports Magento's configuration files into the target's new database."
  - "``trivet db load --replace`` of a dump with ``use NAME;`` no longer empties the database."
  - "``trivet db load`` accepts an ordinary mysqldump while backups are on, and refuses truncated Adminer and Navicat dumps."
  - "``trivet converge`` no longer replaces a missing ``backup_password`` or ``application_key`` silently."
  - With the page cache, ``/static/`` bypasses Varnish.
