---
trivet_environment: rented
# What the platform would call it. Only `production` has customers, and domains as routes.yaml writes them.
trivet_branch: integration
# Host names that customers use, the main one first.
trivet_domains: [shop.example]
# CPU total of the nodes: 6, 12, 24, 48 or 96.
trivet_size: "6"
# A load balancer is in front: docs/how-to/balancer.md. Where customers connect to it, and where it connects from.
trivet_gateway_mode: balancer
trivet_balancer_addresses: [10.0.0.5]
trivet_balancer_networks: ["10.0.0.5/32"]
# Who makes machines larger: command (your program), aws, hetzner or incus. Only changes of machines need it.
trivet_provider: hetzner
trivet_hetzner_id: t0123
trivet_hetzner_location: fsn1
trivet_hetzner_server_types: {"6": ccx13}
trivet_hetzner_network: "10.0.0.0/24"
trivet_hetzner_volume_gb: 50
trivet_hetzner_balancer_type: lb11

# The login of Trivet and Ansible. One that is not root's becomes root by sudo; ansible_become_password may be vaulted.
ansible_user: root
ansible_ssh_common_args: "-o 'UserKnownHostsFile=\"{{ inventory_dir }}/.hetzner/known_hosts\"' -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"
ansible_ssh_private_key_file: "{{ inventory_dir }}/.hetzner/id_ed25519"
# Networks that may use SSH once the firewall is up; everybody by default.
# trivet_admin_networks: [198.51.100.0/24]

# Where the search engine's package comes from: a folder of this machine (search_repository_local_directory), or the
# vendor's repository with its key. See docs/how-to/set-up.md#search-packages.
# search_repository_key_file: /etc/trivet/opensearch.pgp
# search_repository_key_fingerprint: "as the vendor publishes it"
# The mail server that takes the shop's messages. Without one none leaves: docs/how-to/mail.md.
# base_mail_relay_host: mail.example.com
# The shared files want a file system of their own at /srv/glusterfs, unless you allow this:
# files_brick_on_root_filesystem: true
# A page cache that Magento purges: docs/how-to/cache.md.
cache_enabled: true
# How fast the shop is, and why: docs/how-to/metrics.md.
# metrics_enabled: true
# A certificate from Let's Encrypt, once the domains lead here: docs/how-to/certificates.md.
# acme_enabled: true
# acme_email: you@example.com
# Name servers on the nodes that leave dead addresses out: docs/how-to/dns.md.
# dns_enabled: true
# dns_zone: edge.shop.example
