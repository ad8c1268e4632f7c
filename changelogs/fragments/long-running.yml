---
minor_changes:
  - Different crons run concurrently. ``trivet cron pause`` and ``resume`` are new.
  - The status reports overdue or failing crons, bounced mail, and a production environment without backups. The first two also send alerts.
  - Magento's logs are rotated, and its old reports and lock files are removed.
  - >-
    ``trivet_http_max_body_mib``, ``trivet_http_timeout_seconds`` and ``trivet_http_admin_timeout_seconds`` set the limits of all layers.
    Admin requests may take 600 s, and headers may have 32 KiB.
  - "``trivet init`` prompts for a backup repository, or takes ``--backup-store``."
  - Pasted URLs, quoted keys and tokens, and durations such as ``1h30m`` are accepted. ``-y`` stands for ``--yes`` everywhere.
  - "``trivet-agent acme renew --force`` orders a certificate with a new key."
  - "``trivet_aws_disk_gb`` sets the disk of new EC2 web nodes. Add ``ec2:DescribeImages`` to the IAM policy."
breaking_changes:
  - >-
    ``trivet cache purge`` rejects wildcards, which matched nothing. A host outside ``trivet_domains`` and their subdomains needs ``--force``.
  - "``trivet restore`` fails if it cannot create a trigger, routine or event. ``trivet backup forget`` fails on an append-only repository."
security_fixes:
  - The mail password and the other vault files of ``group_vars/all`` are copied to the grid machine encrypted.
bugfixes:
  - Sessions of Adobe's template move to the persistent Redis instance at the next deploy, which copies them.
  - The page cache keeps separate pages for the cookie ``store``. A page that crashes PHP runs three times instead of eight.
  - Sanitization follows Magento's table prefix. A preset that matches no table is an error.
  - A failed ``environment sync`` keeps the branch's data. An interrupted upload leaves no partial file.
  - Restoring a backup a second time no longer removes the data that the first restore preserved.
  - A verification or a restore waits while another node has locked the repository. A good backup was reported as unreadable.
  - "``trivet node replace`` works in an environment that has a deployed release."
  - A new RabbitMQ node no longer crashes when it joins the cluster on a busy machine.
  - A mail password may contain ``{{``, ``{%`` and ``{#``.
  - A restart of systemd-networkd keeps the mesh and the gateway address, and cloud-init keeps the names of the nodes.
  - The vendor's OpenSearch 2.19.4 installs, and upgrades to 3.
  - An OOM kill of one PHP process no longer stops its pool. MariaDB keeps temporary files on disk.
  - Files marked ``assume-unchanged`` or ``skip-worktree`` are included in the release ID. A sparse checkout is rejected with a message.
  - A lab no longer uses the backup repository of the inventory that it copies.
