---
# SPDX-License-Identifier: GPL-3.0-or-later
release_summary: >-
  Trivet now deploys a plain Magento repository, starts on one server, and has a page cache, a guard, metrics and a console.
  Converges and deploys do only the work that a change requires. The fixes also concern those who used ``main`` since 0.2.0.

breaking_changes:
  - >-
    Run ``trivet converge`` before the next deploy, rollback or rollout. It reloads services, and ``trivet status`` then shows a
    pending restart for the clustered ones. That restart can wait. Redeploy a branch environment to update its agent.
  - Magento now applies ``CONFIG__…`` variables, which it silently ignored. Check yours, because they take effect at the next deploy.
  - "``runtime.extensions`` and ``runtime.disabled_extensions`` take effect on nodes and in branch environments, not only in the build."
  - "``trivet deploy`` does nothing if code, variables and settings are unchanged. Use ``trivet redeploy`` or ``--full`` to run the hooks again."
  - "``trivet status`` reports a healthy environment from cached facts, with their age. Use ``--fresh`` to collect them again."
  - >-
    ``trivet db load`` refuses a file that creates tables and also changes others, because a failure could not be undone.
    Split it, or run it with ``trivet db sql``.
  - "``trivet cache purge`` rejects wildcards, which matched nothing. A host outside ``trivet_domains`` and their subdomains needs ``--force``."
  - "``trivet restore`` fails if it cannot create a trigger, routine or event. ``trivet backup forget`` fails on an append-only repository."
  - "``trivet converge`` fails if ``backup_password`` or ``application_key`` is missing. ``--regenerate-secret NAME`` replaces a lost one."
  - "``trivet converge`` refuses an inventory with another number of nodes than the nodes know. Use ``trivet grow``."
  - "``trivet node upgrade`` fails if neither the next Debian release nor ``php_source`` provides the PHP version of a retained release."
  - PHP commands run without opcache, which shortens hooks and crons. ``opcache.enable_cli`` in your ``php.ini`` enables it again.
  - HAProxy's log has more captured fields. They hold the client's address, its user agent and the matching rule of the guard.
  - With the provider ``aws``, add ``ec2:DescribeImages`` to the IAM policy.

security_fixes:
  - >-
    cache - guests could get a GraphQL response for a customer's session, such as customer group prices. Cart and account pages were
    cached after a store code or ``/index.php``, and a route's cookies were ignored for applications other than Magento.
    Converge, then run ``trivet cache purge ENV --all``.
  - >-
    deploy - from the next deploy, access to Magento's private media directories, and to scripts and dumps in mounts, is denied.
    List exceptions under ``public`` in ``.trivet.yaml``.
  - >-
    haproxy - replaces ``Fastly-Client-IP``, ``CF-Connecting-IP`` and similar headers by the client's address. Behind a CDN, set
    ``haproxy_cdn_networks``.
  - >-
    sync - with the preset ``magento``, ``--media`` no longer copies the files of downloadable products, or thumbnails. Remove
    ``pub/media/downloadable`` from earlier targets yourself, because a sync deletes no files.
  - sync - sanitization follows Magento's table prefix. A preset that matches no table is an error.
  - grid - over SSH, ``PROJECT:ID`` gave access to the branch environment with that ID without checking the project or the user's role.
  - grid - gets the Trivet that pip installed, not a package of the same name from a registry.
  - logs, metrics - symbolic links among the application's logs are not followed. A contributor could read other logs of a node as root.
  - secrets - are no longer written to disk before they are encrypted, and vault files reach the grid machine encrypted.

major_changes:
  - >-
    deploy - ``trivet deploy`` and ``git push`` accept a plain Magento or Mage-OS repository, without cloud files or ece-tools.
    ``trivet project init`` writes the built-in recipe out as files. ``bin/demo --project DIR`` runs your Magento on a lab.
  - >-
    deploy - the PHP version and extensions are part of the release, so a deploy changes them and a rollback changes them back.
    ``php_source``, ``database_source`` and ``database_series`` select versions that Debian lacks.
  - >-
    deploy - only changed files are packed, uploaded and unpacked, and build steps are cached by their inputs. Each application's
    last build stays on disk. The previous release keeps running for 10 minutes, for a fast rollback.
  - converge - runs only the roles whose inputs or results differ, and prints why. ``--full`` runs all roles, and ``--tags`` individual ones.
  - grow - an environment can start on one server. ``trivet grow`` turns it into three nodes without downtime.
  - db load - loads into a scratch database, verifies it and swaps it in. ``trivet db previous`` restores or removes what it replaced.
  - >-
    cache - ``cache_enabled`` gives each node a page cache that Magento purges by tag, and that a deploy warms. Hosts in the group
    ``trivet_edge`` cache in other locations, and ``cache_cdn`` forwards purges to Fastly or Cloudflare.
  - >-
    guard - ``trivet guard`` blocks networks, user agents and paths, limits bots, payments and logins, restricts the admin panel,
    requires a password and shows a maintenance page. New administrators, integrations, triggers and scripts raise an alert.
  - >-
    metrics - with ``metrics_enabled``, the nodes record samples, transactions, profiles, slow statements and errors. See ``trivet metrics``,
    ``trivet debug`` and ``trivet web autoscale``.
  - >-
    console - view and manage environments in a browser or through a REST API. Run ``trivet console ENV``, or enable ``grid_console``.
    Sign in with a link obtained over SSH, a passkey or OpenID Connect.
  - >-
    provider hetzner - ``trivet init DIR --provider hetzner`` provisions and converges machines at Hetzner Cloud, and ``trivet destroy``
    removes them. It is tested only against a fake of the API.

minor_changes:
  - >-
    command line - commands are grouped, such as ``trivet node restart``, and messages use standard terms. Earlier spellings, JSON keys
    and their values still work; see ``docs/reference/earlier-versions.md``.
  - command line - starts faster, and accepts pasted URLs, quoted keys, durations such as ``1h30m``, and ``-y`` for ``--yes``.
  - Python API - ``Environment`` can deploy, back up, restore and sync. ``Lab``, ``Grid``, ``Branch``, ``LogReader`` and ``run_probe`` are new.
  - gateway - ``trivet_gateway_mode`` ``balancer`` puts the nodes behind a load balancer. ``trivet doctor`` recommends a mode.
  - acme - ``acme_enabled`` orders and renews the shop's certificate, and ``grid_acme`` a wildcard certificate for branch environments.
  - dns - ``dns_enabled`` removes unreachable addresses from the shop's DNS records, using gdnsd, RFC 2136 or a custom command.
  - solr - a new optional service (``solr_enabled``), with cores from ``services.yaml``.
  - alerts - ``agent_alert_receivers`` supports mail, Slack, Teams, webhooks and commands. ``trivet test alert`` sends a test alert.
  - status - reports overdue or failing crons, bounced mail, expiring repository keys, and a production environment without backups.
  - previews - with ``previews`` in a project, each pull request of GitHub or GitLab gets an environment and a commit status.
  - >-
    export - ``trivet export`` sends sanitized data to a contributor, also for ``ddev pull trivet``. After the first ``export refresh``,
    the grid machine sanitizes a backup every night, unless ``grid_nightly_exports`` is false.
  - tunnel - ``trivet tunnel`` opens local ports for an environment's services. Clusters are read-only without ``--write``.
  - logs - ``trivet logs`` takes several logs, ``--since`` and ``--grep``. Magento's logs are rotated, and its old reports are removed.
  - crons - different crons run concurrently, at a lower CPU priority than requests. ``trivet cron pause`` and ``resume`` are new.
  - >-
    project check - ``--environment`` runs every check of a deploy. Settings without effect, PHP below 8.1, CosmicSting and SessionReaper
    get a warning.
  - init - ``--project`` chooses the versions that a project needs. It prompts for a backup repository, and sets ``trivet_noindex`` outside production.
  - init - ``--build-search`` builds the package of OpenSearch, so a first converge needs no vendor key.
  - build - the Node.js version comes from ``.trivet.yaml``, ``.nvmrc`` or ``engines.node``. Extensions that ``composer.lock`` requires are installed.
  - magento - ``stores`` in ``.trivet.yaml`` selects a store by host name. With the built-in recipe, PHP-FPM preloads the most used classes.
  - php_fpm - ``php_fpm_newrelic_license`` and ``php_fpm_blackfire_server_token`` install that vendor's extension and daemon.
  - >-
    limits - ``trivet_http_max_body_mib``, ``trivet_http_timeout_seconds`` and ``trivet_http_admin_timeout_seconds`` apply to all layers.
    ``TRIVET_TIMEOUT_FACTOR`` multiplies the controller's timeouts.
  - rollout - a node adapts its services to its size when it boots, and serves once it has compiled the PHP files in use, before its search engine has started.
  - agent - idle nodes use less CPU time, and the cluster recovers sooner after an outage of all nodes.
  - test probe - ``--capacity`` measures how many requests per second and orders per hour a shop can handle.

bugfixes:
  - db load - ``--replace`` of a dump with ``use NAME;`` no longer empties the database. Truncated Adminer and Navicat dumps are refused.
  - backup - a new repository gets its first backup immediately. It could stay empty for hours while the status showed a backup in the old one.
  - backup - a slow query no longer fails a backup, and a locked repository no longer makes a good backup appear unreadable.
  - backup - failed with "Too many open files" above about 1,000 tables, such as after the restore of a Magento database.
  - backup - a backup that began during an upload of binary logs could fail. It now retries, and reports restic's error instead of a broken pipe.
  - backup - ``status`` lists tables that are not InnoDB, because a backup of three nodes may lack their rows.
  - restore - rejects the binary logs of a member that restarted its transaction numbering, instead of silently missing changes.
  - restore - a second restore of a backup no longer removes the data that the first one preserved. A database restore purges the page cache.
  - converge, deploy, restore, sync - a power failure soon afterwards no longer leaves files empty.
  - converge - stops after an unreachable machine, gives up on one that is silent for 90 seconds, and ends if ``trivet`` is killed.
  - deploy - held requests are served before newer ones. They could wait three times as long as the hold.
  - deploy - sessions of Adobe's template move to the persistent Redis instance at the next deploy, which copies them.
  - deploy - a Magento on an unlisted MariaDB no longer runs ``setup:upgrade`` at every deploy.
  - build - needs no Composer credentials if ``vendor/`` is committed. Files marked ``assume-unchanged`` or ``skip-worktree`` affect the release ID.
  - project files - a single ``schemas`` value creates one database, not one for each letter. ``{all}`` in a redirect's target is replaced.
  - sync - imports Magento's configuration into the target. A failed ``environment sync`` keeps the branch's data.
  - rollout - one slow response or a busy systemd no longer halts it. No node stops while another node's search engine is outside the cluster.
  - node replace - works with Valkey, and with a deployed release. Continue a halted replacement with ``trivet rollout resume``.
  - node restart - needs no provider without ``--reboot``.
  - haproxy - if all web servers are too busy to pass their health checks, requests wait for up to 60 s instead of getting 503.
  - files - reading a file that another node had just replaced no longer fails. glusterd starts after the brick's disk is mounted.
  - files - a node that loses power stalls the others for under 3 s instead of over 5 s. It applies to each mount from its next connection.
  - files - mounts reconnect to a brick that was stopped after a restart of glusterd. They stayed on two copies until a remount.
  - agent - no longer interrupts a long InnoDB crash recovery, or kills the slow MariaDB of a single node.
  - redis - the session instance starts after a power failure. On a single node, the healer copies a corrupt log and truncates it.
  - rabbitmq - a starting broker retries its connections to the other members, and a new one no longer crashes when it joins on a busy machine.
  - php_fpm - an OOM kill of one PHP process no longer stops its pool.
  - network - a restart of systemd-networkd keeps the mesh and the gateway address. Interfaces such as ``eth0.100`` work.
  - search - the vendor's OpenSearch 2.19.4 installs, and upgrades to 3.
  - grid - environments of an earlier Trivet accept pushes again. A failed fetch no longer makes webhooks ignore its branch.
  - lab - no longer deletes a foreign container whose name it needs, or uses the backup repository of the inventory that it copies.
  - status - ``--watch`` prints each change if its output is a pipe or a file. It printed nothing until it ended.
  - logs - ``--follow`` shows the lines of later deploys. Shared logs are printed once, and merging respects time zones.
  - test chaos - a node that loses power no longer closes its connections, which made the reported gaps too short.
  - test chaos - the ``disk-full`` scenarios keep the disk full. Scenarios that the lab cannot run no longer count as passed.
  - test probe - ``--probe`` measures a change for up to a day. It stopped after an hour, without a message.
  - test probe - the mix ``toolkit`` abandons carts. Without that, a shop looked faster.
