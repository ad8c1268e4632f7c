---
trivet_environment: shop
# The Magento Cloud branch name. Only `production` is live, and uses the domains as written in routes.yaml.
trivet_branch: staging
# Host names that customers use, the main one first.
trivet_domains: [shop.example]
# Asks search engines not to index any page. Never set it on a live shop.
trivet_noindex: true
# Total CPUs of the nodes: 6, 12, 24, 48 or 96.
trivet_size: "6"
# Unused addresses in the nodes' network. They move between the nodes, so do not assign them to a machine.
trivet_gateway_addresses: [192.0.2.21, 192.0.2.22, 192.0.2.23]
# The provider: command (your program), aws, hetzner or incus. Needed only to resize, add or replace machines.
trivet_provider: command

# The SSH login of Trivet and Ansible. A user other than root needs sudo; ansible_become_password may be vaulted.
ansible_user: root
# Networks that may use SSH once the firewall is up; all by default.
# trivet_admin_networks: [198.51.100.0/24]

# The source of the search engine package: a local directory (search_repository_local_directory), or the
# vendor's repository with its key. See docs/how-to/set-up.md#search-packages.
# search_repository_key_file: /etc/trivet/opensearch.pgp
# search_repository_key_fingerprint: "as the vendor publishes it"
# The SMTP relay. Without one, no mail is sent: docs/how-to/mail.md.
# base_mail_relay_host: mail.example.com
# Backups need a repository outside the nodes: docs/how-to/backups.md.
# The shared files need a separate file system at /srv/glusterfs, unless you allow this:
# files_brick_on_root_filesystem: true
# A page cache that Magento purges: docs/how-to/cache.md.
cache_enabled: true
# Performance metrics and profiles: docs/how-to/metrics.md.
# metrics_enabled: true
# A certificate from Let's Encrypt, once the domains point here: docs/how-to/certificates.md.
# acme_enabled: true
# acme_email: you@example.com
# Name servers on the nodes that omit unreachable addresses: docs/how-to/dns.md.
# dns_enabled: true
# dns_zone: edge.shop.example
