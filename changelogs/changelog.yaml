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
      - Run ``trivet converge`` before the next change or deploy, then ``trivet restart``
        if ``status`` asks for it. Requests wait during the first deploy afterwards.
      - 'Set ``base_debian_release: bookworm`` for nodes with Debian 12.'
      - 'On Debian 13, set ``search_version: 2.19.4`` to stay on OpenSearch 2.'
      - Describe the application in ``trivet_application``. ``trivet_domains`` replaces
        ``trivet_domain``.
      - Roles, verbs and variables have new names, listed in ``docs/reference/earlier-versions.md``.
        A former name works, or is reported with its replacement. A renamed variable
        that your inventory still has takes effect at the next converge.
      - 'With your own certificate, port 80 redirects to HTTPS, and HSTS lasts a year.
        To opt out, set ``haproxy_redirect_to_https: false`` and ``haproxy_hsts_seconds:
        0``.'
      - '``base_firewall_*_ports`` only add ports. Those of the services are always
        open.'
      - Mistakes in inventories and project files that were ignored, such as duplicate
        keys, are refused with file and line.
      - An unexpected error exits with 3 instead of 1. A refused ``--plan`` of ``scale-out``
        or ``scale-in`` exits with 2. ``lab down`` asks at a terminal.
      bugfixes:
      - backups - could lose their data and still be listed as proven; on Debian 12
        all did after two days. ``trivet backup list`` names them. Make a new backup.
      - restore - brings back MyISAM, Aria and system-versioned tables, sequences, events
        and large rows, and reports gaps in binary logs.
      - db load - refuses truncated dumps, and converts MyISAM and Aria to InnoDB. Their
        rows reached only one node.
      - database - ``utf8mb4`` defaults to ``utf8mb4_general_ci`` on Debian 13 too.
        Convert tables made before with ``ALTER TABLE … CONVERT TO CHARACTER SET utf8mb4
        COLLATE utf8mb4_general_ci``.
      - deploy - ``setup:upgrade`` no longer runs beside orders. A release that does
        not fit on disk is refused.
      - hooks and crons - systemd no longer expands ``${name}`` and ``$$`` in them.
        Crons obey ``timezone`` and clock changes.
      - rabbitmq - on Debian 13, messages are no longer dropped after 20 returns. After
        a restart they may have 128 MiB.
      - patch - reboots for a newer kernel.
      - roles - ``false`` in an INI inventory is false.
      major_changes:
      - deploy - ``trivet deploy`` and ``git push`` bring a Magento Cloud repository,
        or another PHP application, live on all nodes. Requests wait only when the release
        needs it. See also ``build``, ``project check``, ``redeploy`` and ``rollback``.
      - branches - each branch can have a shop with a copy of its parent's data, on
        one or several grid machines. Pushes can come from GitHub or GitLab.
      - backups - encrypted, every six hours, with binary logs every minute, and proven
        by a restore. ``trivet restore`` brings back a table, a moment or everything.
      - Debian 13 - the new default, with PHP 8.4, MariaDB 11.8, Valkey and OpenSearch
        3. ``trivet upgrade`` leads there while the shop serves.
      - setup - ``trivet init`` writes an inventory, and ``trivet doctor`` checks the
        machines. Logins can use sudo and a bastion.
      - data - ``trivet sync`` copies production to Staging without personal data. ``db
        load``, ``magento key`` and ``magento domains`` move a shop in.
      - application - ``ssh``, ``logs``, ``db``, ``mount``, ``cron``, ``variable`` and
        ``relationships`` work inside it.
      - services - a mail queue on each node, optional RabbitMQ, and optional WireGuard
        between nodes.
      minor_changes:
      - database - commits are synced to disk (``database_sync_commits``). They take
        longer, and survive a power cut of all nodes. Your own ``database_flush_log_at_commit``
        stays in force. Transactions have no size limit by default.
      - base - kernel, SSH and service units are hardened. Each setting has a switch.
        By default SSH is open to IPv6 too.
      - converge - has ``--limit``, ``--diff`` and ``--verbose``, and makes up for missed
        reloads. PHP-FPM reloads node by node. Connections outlive a reload of HAProxy
        for up to a day.
      - rolling changes - idle connections and Magento's queue consumers no longer block
        them.
      - monitoring - ``trivet runs``, a read-only login, and alerts for crash loops
        and expiring certificates.
      - probe - ``--contract`` selects ``demo``, ``magento`` or the read-only ``pages``.
        ``TRIVET_RESULTS`` keeps the figures.
      - manual - pages are merged by task. Start at ``docs/how-to/README.md``.
      release_summary: Trivet now deploys your shop, gives each branch an environment,
        makes backups, and runs on Debian 13. The fixes also concern those who used
        ``main`` since 0.1.0.
      removed_features:
      - roles - the verbs ``drain``, ``undrain`` and ``hand_over``, with their settings.
        Use ``trivet-agent`` (``docs/how-to/by-hand.md``).
      - collection - the dependencies ``ansible.posix`` and ``amazon.aws``. Only provider
        ``aws`` needs the latter.
      security_fixes:
      - sync - system-versioned tables reached the target uncleaned. Sync again if you
        have any.
      - build - a damaged repository, or another user's, was built with its ignored
        files, such as ``auth.json``. Logs showed passwords in URLs. Check earlier releases
        and logs.
      - haproxy - cross-site requests get no compressed pages (BREACH).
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
