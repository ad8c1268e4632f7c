---
minor_changes:
  - >-
    database - commits are synced to disk before they are acknowledged (``database_sync_commits``), so a power cut of all nodes loses none, and each
    takes longer. An inventory that sets ``database_flush_log_at_commit`` to 0 or 2 keeps what it had. With backups on, MariaDB asks for one restart.
  - >-
    haproxy - connections that are open at a reload go on for up to a day (``haproxy_reload_grace_seconds``) instead of 45 s. The agent ends those whose
    server is lost. ``haproxy_hard_stop_after_seconds`` still bounds a stop.
bugfixes:
  - database - a member that lost power right after a whole copy did not start again.
  - backup - a node that has lost its binary logs no longer sends them in the place of whole ones, and the next backup is made within minutes.
  - restore - large rows come back, and views keep their algorithm and check option.
  - backup - turning backups off leaves no failed units.
  - status - no advice to clean while another run holds the lease, and no word that there is no backup while the shared volume is away.
  - probe - nodes that could not be asked for their orders are named, instead of "found 0".
  - Failures on nodes tell a lost connection or a signal in words, and a next command. The agents of a lab name the lab in their advice.
  - php_fpm - the slow log gets its traces from the next start of PHP-FPM on; the hardening of its units forbade them.
  - restore - a restore to a moment was refused when the node of the backup had written to MyISAM, Aria or MEMORY tables.
  - restore - table names beyond ASCII are read right.
