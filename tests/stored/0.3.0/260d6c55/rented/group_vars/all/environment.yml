---
trivet_environment: rented
# The Magento Cloud branch name. Only `production` is live, and uses the domains as written in routes.yaml.
trivet_branch: integration
# Host names that customers use, the main one first.
trivet_domains: [shop.example]
# Asks search engines not to index any page. Never set it on a live shop.
trivet_noindex: true
# Total CPUs of the nodes: 6, 12, 24, 48 or 96.
trivet_size: "6"
# The load balancer's public addresses, and the networks that it connects from: docs/how-to/balancer.md.
trivet_gateway_mode: balancer
trivet_balancer_addresses: [10.0.0.5]
trivet_balancer_networks: ["10.0.0.5/32"]
# The provider: command (your program), aws, hetzner or incus. Needed only to resize, add or replace machines.
trivet_provider: hetzner
trivet_hetzner_id: t0123
trivet_hetzner_location: fsn1
trivet_hetzner_server_types: {"6": ccx13}
trivet_hetzner_network: "10.0.0.0/24"
trivet_hetzner_volume_gb: 50
trivet_hetzner_balancer_type: lb11

# The SSH login of Trivet and Ansible. A user other than root needs sudo; ansible_become_password may be vaulted.
ansible_user: root
ansible_ssh_common_args: "-o 'UserKnownHostsFile=\"{{ inventory_dir }}/.hetzner/known_hosts\"' -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"
ansible_ssh_private_key_file: "{{ inventory_dir }}/.hetzner/id_ed25519"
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
