ancestor: null
releases:
  0.1.0:
    changes:
      known_issues:
      - providers - gateway addresses move by ARP, to which a VPC of Amazon does not
        listen.
      - replace - not with provider ``aws``, since EC2 gives a new instance another
        address.
      major_changes:
      - collection - a role for each service, with a task file for each verb; actions
        that run no module on the node (``command``, ``unit``, ``files``, ``node_facts``,
        ``galera_state``, ``gluster_cluster``); filter ``sizing``.
      - converge - ``trivet converge`` and ``playbooks/site.yml`` bring bare Debian
        12 machines to a serving cluster. Input is checked on all nodes before anything
        is touched; a second run changes nothing.
      - healing - ``trivet-heal`` on every node detects failures, repairs what the
        rules allow, keeps an event journal and sends alerts. After a full outage
        of Galera the most advanced member is elected. ``trivet recover``, ``events``
        and ``agent pause`` are the operator's side of it.
      - lab - ``trivet lab`` makes an environment of Incus containers on one machine;
        ``bin/demo`` goes from nothing to a resize under load. Packages of OpenSearch
        and Elasticsearch are built from Maven Central.
      - leases and flags - one run at a time holds the lease of an environment; ``trivet
        exclusive`` gives it to a program of yours. Whatever is set for a time has
        an owner and an end; ``trivet clean`` removes what was left behind.
      - measuring - ``trivet probe`` is an open-loop load without retries that looks
        for every acknowledged order afterwards. ``trivet chaos`` breaks a lab in
        76 ways. Every change leaves a report of one HTML page and its JSON.
      - providers - ``incus`` for labs, ``command`` for a program of yours, ``aws``
        for Amazon EC2 (tested against moto's server, not against Amazon).
      - rolling changes - ``trivet upscale``, ``restart``, ``patch`` and ``replace``
        change one node at a time without downtime, with ``--plan``, ``--probe`` and
        ``--json``. ``trivet rotation`` shows, resumes, aborts and rolls back from
        any machine, since the journal is on the nodes.
      - status - one verdict (healthy, busy, broken, unknown) for each service and
        node, with reasons and next commands. It is what gates, repairs and monitoring
        ask.
      - web nodes - ``trivet scale-out`` and ``scale-in`` add and remove nodes with
        nginx and PHP-FPM only.
      release_summary: 'The first release: three redundant nodes with the whole stack
        of a Magento shop, set up, judged, repaired, and changed one after the other
        while customers keep buying.'
    fragments:
    - 0.1.0.yml
    modules:
    - description: Run a command on a node without a module
      name: command
      namespace: ''
    - description: Apply a set of files, directories and links in one call
      name: files
      namespace: ''
    - description: State of a Galera member, and how its cluster may come up
      name: galera_state
      namespace: ''
    - description: Peers, one replicated volume and its options
      name: gluster_cluster
      namespace: ''
    - description: What the roles have to know of a node, as facts
      name: node_facts
      namespace: ''
    - description: Bring units of systemd into a state, without a module
      name: unit
      namespace: ''
    plugins:
      inventory:
      - description: Nodes of an embedded Trivet lab
        name: lab
        namespace: null
      lookup:
      - description: The node agent as a zip application, in base64
        name: agent_zipapp
        namespace: null
    release_date: '2026-11-30'
  0.2.0:
    changes:
      breaking_changes:
      - An unexpected error exits with 3 instead of 1. A refused ``--plan`` of ``scale-out``
        or ``scale-in`` exits with 2. ``lab down`` asks at a terminal.
      - Describe the application in ``trivet_application``. ``trivet_domains`` replaces
        ``trivet_domain``.
      - Mistakes in inventories and project files that were ignored, such as duplicate
        keys, are refused with file and line.
      - 'On Debian 13, set ``search_version: 2.19.4`` to stay on OpenSearch 2.'
      - Roles, verbs and variables have new names, listed in ``docs/reference/earlier-versions.md``.
        A former name works, or is reported with its replacement. A renamed variable
        that your inventory still has takes effect at the next converge.
      - Run ``trivet converge`` before the next change or deploy, then ``trivet restart``
        if ``status`` asks for it. Requests wait during the first deploy afterwards.
      - 'Set ``base_debian_release: bookworm`` for nodes with Debian 12.'
      - 'With your own certificate, port 80 redirects to HTTPS, and HSTS lasts a year.
        To opt out, set ``haproxy_redirect_to_https: false`` and ``haproxy_hsts_seconds:
        0``.'
      - '``base_firewall_*_ports`` only add ports. Those of the services are always
        open.'
      bugfixes:
      - backups - could lose their data and still be listed as proven; on Debian 12
        all did after two days. ``trivet backup list`` names them. Make a new backup.
      - "database - ``utf8mb4`` defaults to ``utf8mb4_general_ci`` on Debian 13 too.
        Convert tables made before with ``ALTER TABLE \u2026 CONVERT TO CHARACTER
        SET utf8mb4 COLLATE utf8mb4_general_ci``."
      - db load - refuses truncated dumps, and converts MyISAM and Aria to InnoDB.
        Their rows reached only one node.
      - deploy - ``setup:upgrade`` no longer runs beside orders. A release that does
        not fit on disk is refused.
      - hooks and crons - systemd no longer expands ``${name}`` and ``$$`` in them.
        Crons obey ``timezone`` and clock changes.
      - patch - reboots for a newer kernel.
      - rabbitmq - on Debian 13, messages are no longer dropped after 20 returns.
        After a restart they may have 128 MiB.
      - restore - brings back MyISAM, Aria and system-versioned tables, sequences,
        events and large rows, and reports gaps in binary logs.
      - roles - ``false`` in an INI inventory is false.
      major_changes:
      - Debian 13 - the new default, with PHP 8.4, MariaDB 11.8, Valkey and OpenSearch
        3. ``trivet upgrade`` leads there while the shop serves.
      - application - ``ssh``, ``logs``, ``db``, ``mount``, ``cron``, ``variable``
        and ``relationships`` work inside it.
      - backups - encrypted, every six hours, with binary logs every minute, and proven
        by a restore. ``trivet restore`` brings back a table, a moment or everything.
      - branches - each branch can have a shop with a copy of its parent's data, on
        one or several grid machines. Pushes can come from GitHub or GitLab.
      - data - ``trivet sync`` copies production to Staging without personal data.
        ``db load``, ``magento key`` and ``magento domains`` move a shop in.
      - deploy - ``trivet deploy`` and ``git push`` bring a Magento Cloud repository,
        or another PHP application, live on all nodes. Requests wait only when the
        release needs it. See also ``build``, ``project check``, ``redeploy`` and
        ``rollback``.
      - services - a mail queue on each node, optional RabbitMQ, and optional WireGuard
        between nodes.
      - setup - ``trivet init`` writes an inventory, and ``trivet doctor`` checks
        the machines. Logins can use sudo and a bastion.
      minor_changes:
      - base - kernel, SSH and service units are hardened. Each setting has a switch.
        By default SSH is open to IPv6 too.
      - converge - has ``--limit``, ``--diff`` and ``--verbose``, and makes up for
        missed reloads. PHP-FPM reloads node by node. Connections outlive a reload
        of HAProxy for up to a day.
      - database - commits are synced to disk (``database_sync_commits``). They take
        longer, and survive a power cut of all nodes. Your own ``database_flush_log_at_commit``
        stays in force. Transactions have no size limit by default.
      - manual - pages are merged by task. Start at ``docs/how-to/README.md``.
      - monitoring - ``trivet runs``, a read-only login, and alerts for crash loops
        and expiring certificates.
      - probe - ``--contract`` selects ``demo``, ``magento`` or the read-only ``pages``.
        ``TRIVET_RESULTS`` keeps the figures.
      - rolling changes - idle connections and Magento's queue consumers no longer
        block them.
      release_summary: Trivet now deploys your shop, gives each branch an environment,
        makes backups, and runs on Debian 13. The fixes also concern those who used
        ``main`` since 0.1.0.
      removed_features:
      - collection - the dependencies ``ansible.posix`` and ``amazon.aws``. Only provider
        ``aws`` needs the latter.
      - roles - the verbs ``drain``, ``undrain`` and ``hand_over``, with their settings.
        Use ``trivet-agent`` (``docs/how-to/by-hand.md``).
      security_fixes:
      - build - a damaged repository, or another user's, was built with its ignored
        files, such as ``auth.json``. Logs showed passwords in URLs. Check earlier
        releases and logs.
      - haproxy - cross-site requests get no compressed pages (BREACH).
      - sync - system-versioned tables reached the target uncleaned. Sync again if
        you have any.
    plugins:
      filter:
      - description: Normalize domains to ASCII host names
        name: host_names
        namespace: null
      - description: Derive a node's WireGuard keys
        name: mesh_keys
        namespace: null
      inventory:
      - description: Variables that every Trivet environment shares
        name: shared
        namespace: null
      lookup:
      - description: Ports, paths and names of the services
        name: contract
        namespace: null
      - description: Find variables that are set only under a deprecated name
        name: former_names
        namespace: null
      - description: Export an environment's inventory for the grid machine
        name: grid_inventory
        namespace: null
      - description: Validate and normalize C(trivet_projects)
        name: grid_projects
        namespace: null
      - description: Read the unmodified files of this run's inventory
        name: inventory_files
        namespace: null
      - description: Build a tar file with wheels of Trivet and its dependencies
        name: wheelhouse
        namespace: null
      vars:
      - description: Translate deprecated inventory variables
        name: former_names
        namespace: null
    release_date: '2026-12-25'
  0.3.0:
    changes:
      breaking_changes:
      - HAProxy's log has more captured fields. They hold the client's address, its
        user agent and the matching rule of the guard.
      - "Magento now applies ``CONFIG__\u2026`` variables, which it silently ignored.
        Check yours, because they take effect at the next deploy."
      - PHP commands run without opcache, which shortens hooks and crons. ``opcache.enable_cli``
        in your ``php.ini`` enables it again.
      - Run ``trivet converge`` before the next deploy, rollback or rollout. It reloads
        services, and ``trivet status`` then shows a pending restart for the clustered
        ones. That restart can wait. Redeploy a branch environment to update its agent.
      - With the provider ``aws``, add ``ec2:DescribeImages`` to the IAM policy.
      - '``runtime.extensions`` and ``runtime.disabled_extensions`` take effect on
        nodes and in branch environments, not only in the build.'
      - '``trivet cache purge`` rejects wildcards, which matched nothing. A host outside
        ``trivet_domains`` and their subdomains needs ``--force``.'
      - '``trivet converge`` fails if ``backup_password`` or ``application_key`` is
        missing. ``--regenerate-secret NAME`` replaces a lost one.'
      - '``trivet converge`` refuses an inventory with another number of nodes than
        the nodes know. Use ``trivet grow``.'
      - '``trivet db load`` refuses a file that creates tables and also changes others,
        because a failure could not be undone. Split it, or run it with ``trivet db
        sql``.'
      - '``trivet deploy`` does nothing if code, variables and settings are unchanged.
        Use ``trivet redeploy`` or ``--full`` to run the hooks again.'
      - '``trivet node upgrade`` fails if neither the next Debian release nor ``php_source``
        provides the PHP version of a retained release.'
      - '``trivet restore`` fails if it cannot create a trigger, routine or event.
        ``trivet backup forget`` fails on an append-only repository.'
      - '``trivet status`` reports a healthy environment from cached facts, with their
        age. Use ``--fresh`` to collect them again.'
      bugfixes:
      - node upgrade and node patch - a resume first completes the interrupted package
        installation. It could fail while Python was half installed, or after dpkg was killed.
      - grid - with ansible-core 2.22, the inventory for the grid machine had ``$REDACTED$``
        in place of any text that equals a vaulted value.
      - database - a connection that arrived during a switchover could revert the proxies to
        the old writer, and a persistent client of another node could then halt the rollout.
        Run ``trivet converge`` to update HAProxy's configuration.
      - converge and grow - an interrupted run no longer loses a systemd reload, or leaves
        Debian's Sentinel on the port.
      - lab - a node is no longer reported as missing while it stops.
      - branches - a push that built several container templates could fail with "container
        is not running", because it mistook a template that was stopping for an expired one.
      - inventory - an INI file of hosts with a syntax error is refused. If the directory
        had another valid file, the lines after the error were silently ignored.
      - agent - no longer kills a working service, such as the database writer, when an
        overloaded node makes the health check itself time out.
      - upscale, node replace and web scale-out - are no longer refused or halted when overloaded
        nodes need up to 15 s for the health check.
      - sync, export and branches - the end of a dump, or of another command's output,
        could be lost without an error if it came from a container and was read slowly.
      - search - when the cluster manager lost power, some searches waited over 40 s.
        They now wait about 10 s.
      - rollouts - a resume right after a full disk was freed could halt again, on the
        MariaDB start that had begun while it was full. It now waits for systemd's next
        attempt.
      - search - a rollout skipped the warm-up if creating its index took over 3 s.
      - lab - on a busy machine, a booting node could get no CPU and block writes to
        shared files for 10 s.
      - lab - installing Incus and other packages on this machine waits up to 10 minutes
        for another apt, instead of failing.
      - database - a rollout or a restore no longer hangs when it stops a MariaDB that
        is still starting. It waits up to 60 s for the start, and then aborts it.
      - rabbitmq - a converge failed if one broker was stopped while the others ran.
      - cache - a Varnish that resumed after a freeze could briefly serve a page that
        was purged meanwhile.
      - agent - a health check runs at low CPU priority for at most 2 s. On a busy
        node without cgroup CPU shares, it got almost no CPU.
      - rollouts - one slow write to the shared volume no longer refuses or halts a
        rollout. The health check is repeated for up to 90 s.
      - agent - commands that time out no longer remain as zombie processes, which
        counted against the task limit of the healer.
      - agent - no longer restarts a shared mount that is only slow, which stopped the
        application and Solr on a busy node.
      - gateway - keepalived's VRRP process runs at niceness -20, so that other work
        on a busy node is less likely to delay its advertisements.
      - agent - no longer interrupts a long InnoDB crash recovery, or kills the slow
        MariaDB of a single node.
      - agent - waiting for the repair of another node no longer uses up the attempts.
        After a partition, the last RabbitMQ broker was restarted minutes late.
      - ansible - with ansible-core 2.21, a failed loop is reported with its item and
        message.
      - backup - ``status`` lists tables that are not InnoDB, because a backup of
        three nodes may lack their rows.
      - backup - a backup that began during an upload of binary logs could fail. It
        now retries, and reports restic's error instead of a broken pipe.
      - backup - ``converge`` no longer fails when another node has locked the repository,
        and the deletion of expired binary logs waits up to 10 minutes for the lock.
      - backup - on Debian 13, a restore or verification could read restic's message
        about another node's lock as part of the data.
      - backup - a new repository gets its first backup immediately. It could stay
        empty for hours while the status showed a backup in the old one.
      - backup - a new environment could report its first backup as one from before
        a rebuild.
      - backup - a slow query no longer fails a backup, and a locked repository no
        longer makes a good backup appear unreadable.
      - backup - failed with "Too many open files" above about 1,000 tables, such
        as after the restore of a Magento database.
      - build - needs no Composer credentials if ``vendor/`` is committed. Files marked
        ``assume-unchanged`` or ``skip-worktree`` affect the release ID.
      - converge - stops after an unreachable machine, gives up on one that is silent
        for 90 seconds, and ends if ``trivet`` is killed.
      - converge, deploy, restore, sync - a power failure soon afterwards no longer
        leaves files empty.
      - db load - ``--replace`` of a dump with ``use NAME;`` no longer empties the
        database. Truncated Adminer and Navicat dumps are refused.
      - deploy - a Magento on an unlisted MariaDB no longer runs ``setup:upgrade``
        at every deploy.
      - deploy - held requests are served before newer ones. They could wait three
        times as long as the hold.
      - deploy - sessions of Adobe's template move to the persistent Redis instance
        at the next deploy, which copies them.
      - files - a node that loses power stalls the others for under 3 s instead of
        over 5 s. It applies to each mount from its next connection.
      - files - mounts reconnect to a brick that was stopped after a restart of glusterd.
        They stayed on two copies until a remount.
      - files - reading a file that another node had just replaced no longer fails.
        glusterd starts after the brick's disk is mounted.
      - grid - environments of an earlier Trivet accept pushes again. A failed fetch
        no longer makes webhooks ignore its branch.
      - haproxy - if all web servers are too busy to pass their health checks, requests
        wait for up to 60 s instead of getting 503.
      - lab - no longer deletes a foreign container whose name it needs, or uses the
        backup repository of the inventory that it copies.
      - lab - in a rolling change, a node keeps its CPU priority until its gateway address
        has moved. Other load on the machine could reset its connections.
      - logs - ``--follow`` shows the lines of later deploys. Shared logs are printed
        once, and merging respects time zones.
      - network - a restart of systemd-networkd keeps the mesh and the gateway address.
        Interfaces such as ``eth0.100`` work.
      - node replace - works with Valkey, and with a deployed release. Continue a
        halted replacement with ``trivet rollout resume``.
      - node restart - needs no provider without ``--reboot``.
      - php_fpm - an OOM kill of one PHP process no longer stops its pool.
      - project files - a single ``schemas`` value creates one database, not one for
        each letter. ``{all}`` in a redirect's target is replaced.
      - rabbitmq - a starting broker retries its connections to the other members,
        and a new one no longer crashes when it joins on a busy machine.
      - rabbitmq - the healer restarts a broker or queue replica that a full disk has
        left unusable.
      - redis - the session instance starts after a power failure. On a single node,
        the healer copies a corrupt log and truncates it.
      - restore - a second restore of a backup no longer removes the data that the
        first one preserved. A database restore purges the page cache.
      - restore - rejects the binary logs of a member that restarted its transaction
        numbering, instead of silently missing changes.
      - rollout - one slow response or a busy systemd no longer halts it. No node
        stops while another node's search engine is outside the cluster.
      - search - the vendor's OpenSearch 2.19.4 installs, and upgrades to 3.
      - status - ``--watch`` prints each change if its output is a pipe or a file.
        It printed nothing until it ended.
      - sync - imports Magento's configuration into the target. A failed ``environment
        sync`` keeps the branch's data.
      - tables - cells wrap in a narrow terminal, instead of being truncated. The
        summary of ``test chaos`` has fewer columns.
      - test chaos - a node that loses power no longer closes its connections, which
        made the reported gaps too short.
      - test chaos - a fault waits for the first order. The order gap omitted an outage
        before the first order or after the last.
      - test chaos - the PHP-FPM scenarios work on a lab with a deployed release.
      - test chaos - ``memory-exhausted`` ends after 60 s even if the node thrashes.
      - test chaos - the ``disk-full`` scenarios keep the disk full. Scenarios that
        the lab cannot run no longer count as passed.
      - test probe - ``--probe`` measures a change for up to a day. It stopped after
        an hour, without a message.
      - test probe - an aborted run no longer reports its first order as verified.
      - test probe - the mix ``toolkit`` abandons carts. Without that, a shop looked
        faster.
      major_changes:
      - cache - ``cache_enabled`` gives each node a page cache that Magento purges
        by tag, and that a deploy warms. Hosts in the group ``trivet_edge`` cache
        in other locations, and ``cache_cdn`` forwards purges to Fastly or Cloudflare.
      - console - view and manage environments in a browser or through a REST API.
        Run ``trivet console ENV``, or enable ``grid_console``. Sign in with a link
        obtained over SSH, a passkey or OpenID Connect.
      - converge - runs only the roles whose inputs or results differ, and prints
        why. ``--full`` runs all roles, and ``--tags`` individual ones.
      - db load - loads into a scratch database, verifies it and swaps it in. ``trivet
        db previous`` restores or removes what it replaced.
      - deploy - ``trivet deploy`` and ``git push`` accept a plain Magento or Mage-OS
        repository, without cloud files or ece-tools. ``trivet project init`` writes
        the built-in recipe out as files. ``bin/demo --project DIR`` runs your Magento
        on a lab.
      - deploy - only changed files are packed, uploaded and unpacked, and build steps
        are cached by their inputs. Each application's last build stays on disk. The
        previous release keeps running for 10 minutes, for a fast rollback.
      - deploy - the PHP version and extensions are part of the release, so a deploy
        changes them and a rollback changes them back. ``php_source``, ``database_source``
        and ``database_series`` select versions that Debian lacks.
      - grow - an environment can start on one server. ``trivet grow`` turns it into
        three nodes without downtime.
      - guard - ``trivet guard`` blocks networks, user agents and paths, limits bots,
        payments and logins, restricts the admin panel, requires a password and shows
        a maintenance page. New administrators, integrations, triggers and scripts
        raise an alert.
      - metrics - with ``metrics_enabled``, the nodes record samples, transactions,
        profiles, slow statements and errors. See ``trivet metrics``, ``trivet debug``
        and ``trivet web autoscale``.
      - provider hetzner - ``trivet init DIR --provider hetzner`` provisions and converges
        machines at Hetzner Cloud, and ``trivet destroy`` removes them. It is tested
        only against a fake of the API.
      minor_changes:
      - Python 3.15 and Ansible 15 are supported. ``bin/`` prefers Python 3.15 if it
        is installed. Debian's Python 3.11 remains supported.
      - grid - a grid machine's Python may be older than the controller's. It always
        gets the package versions in ``requirements.lock``.
      - Python API - ``Environment`` can deploy, back up, restore and sync. ``Lab``,
        ``Grid``, ``Branch``, ``LogReader`` and ``run_probe`` are new.
      - acme - ``acme_enabled`` orders and renews the shop's certificate, and ``grid_acme``
        a wildcard certificate for branch environments.
      - agent - idle nodes use less CPU time, and the cluster recovers sooner after
        an outage of all nodes.
      - alerts - ``agent_alert_receivers`` supports mail, Slack, Teams, webhooks and
        commands. ``trivet test alert`` sends a test alert.
      - build - the Node.js version comes from ``.trivet.yaml``, ``.nvmrc`` or ``engines.node``.
        Extensions that ``composer.lock`` requires are installed.
      - command line - commands are grouped, such as ``trivet node restart``, and
        messages use standard terms. Earlier spellings, JSON keys and their values
        still work; see ``docs/reference/earlier-versions.md``.
      - command line - starts faster, and accepts pasted URLs, quoted keys, durations
        such as ``1h30m``, and ``-y`` for ``--yes``.
      - crons - different crons run concurrently, at a lower CPU priority than requests.
        ``trivet cron pause`` and ``resume`` are new.
      - dns - ``dns_enabled`` removes unreachable addresses from the shop's DNS records,
        using gdnsd, RFC 2136 or a custom command.
      - export - ``trivet export`` sends sanitized data to a contributor, also for
        ``ddev pull trivet``. After the first ``export refresh``, the grid machine
        sanitizes a backup every night, unless ``grid_nightly_exports`` is false.
      - gateway - ``trivet_gateway_mode`` ``balancer`` puts the nodes behind a load
        balancer. ``trivet doctor`` recommends a mode.
      - init - ``--build-search`` builds the package of OpenSearch, so a first converge
        needs no vendor key.
      - init - ``--project`` chooses the versions that a project needs. It prompts
        for a backup repository, and sets ``trivet_noindex`` outside production.
      - limits - ``trivet_http_max_body_mib``, ``trivet_http_timeout_seconds`` and
        ``trivet_http_admin_timeout_seconds`` apply to all layers. ``TRIVET_TIMEOUT_FACTOR``
        multiplies the controller's timeouts.
      - logs - ``trivet logs`` takes several logs, ``--since`` and ``--grep``. Magento's
        logs are rotated, and its old reports are removed.
      - magento - ``stores`` in ``.trivet.yaml`` selects a store by host name. With
        the built-in recipe, PHP-FPM preloads the most used classes.
      - php_fpm - ``php_fpm_newrelic_license`` and ``php_fpm_blackfire_server_token``
        install that vendor's extension and daemon.
      - previews - with ``previews`` in a project, each pull request of GitHub or
        GitLab gets an environment and a commit status.
      - project check - ``--environment`` runs every check of a deploy. Settings without
        effect, PHP below 8.1, CosmicSting and SessionReaper get a warning.
      - rollout - a node adapts its services to its size when it boots, and serves
        once it has compiled the PHP files in use, before its search engine has started.
      - solr - a new optional service (``solr_enabled``), with cores from ``services.yaml``.
      - status - reports overdue or failing crons, bounced mail, expiring repository
        keys, and a production environment without backups.
      - test probe - ``--capacity`` measures how many requests per second and orders
        per hour a shop can handle.
      - tunnel - ``trivet tunnel`` opens local ports for an environment's services.
        Clusters are read-only without ``--write``.
      release_summary: Trivet now deploys a plain Magento repository, starts on one
        server, and has a page cache, a guard, metrics and a console. Converges and
        deploys do only the work that a change requires. The fixes also concern those
        who used ``main`` since 0.2.0. After the upgrade, run ``trivet converge`` first.
      security_fixes:
      - cache - guests could get a GraphQL response for a customer's session, such
        as customer group prices. Cart and account pages were cached after a store
        code or ``/index.php``, and a route's cookies were ignored for applications
        other than Magento. Converge, then run ``trivet cache purge ENV --all``.
      - deploy - from the next deploy, access to Magento's private media directories,
        and to scripts and dumps in mounts, is denied. List exceptions under ``public``
        in ``.trivet.yaml``.
      - grid - gets the Trivet that pip installed, not a package of the same name
        from a registry.
      - grid - over SSH, ``PROJECT:ID`` gave access to the branch environment with
        that ID without checking the project or the user's role.
      - haproxy - replaces ``Fastly-Client-IP``, ``CF-Connecting-IP`` and similar
        headers by the client's address. Behind a CDN, set ``haproxy_cdn_networks``.
      - logs, metrics - symbolic links among the application's logs are not followed.
        A contributor could read other logs of a node as root.
      - secrets - are no longer written to disk before they are encrypted, and vault
        files reach the grid machine encrypted.
      - sync - sanitization follows Magento's table prefix. A preset that matches
        no table is an error.
      - sync - with the preset ``magento``, ``--media`` no longer copies the files
        of downloadable products, or thumbnails. Remove ``pub/media/downloadable``
        from earlier targets yourself, because a sync deletes no files.
    fragments:
    - 0.3.0.yml
    plugins:
      filter:
      - description: Derive an ACME account key from a secret
        name: acme_account
        namespace: null
      - description: Derive the mutual TLS certificate of nodes and edges
        name: edge_link
        namespace: null
      - description: Group edge addresses by their edge\_names
        name: edges_by_name
        namespace: null
      - description: Select the values that are not IP addresses or networks
        name: no_networks
        namespace: null
      - description: List the problems of alert receivers
        name: receiver_problems
        namespace: null
      lookup:
      - description: The apt configuration for :literal:`php\_source` and :literal:`database\_source`
        name: package_sources
        namespace: null
      vars:
      - description: Load filters, tests and service specs once, before the first
          task
        name: preload
        namespace: null
    release_date: '2026-12-31'
