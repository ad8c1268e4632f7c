---
trivet_environment: shop
# What the platform would call it. Only `production` has customers, and domains as routes.yaml writes them.
trivet_branch: production
# Host names that customers use, the main one first.
trivet_domains: [shop.example]
# CPU total of the nodes: 6, 12, 24, 48 or 96.
trivet_size: "6"
# Free addresses of the nodes' network. They move between the nodes, so no machine may have one.
trivet_gateway_addresses: [192.0.2.21, 192.0.2.22, 192.0.2.23]
# Who makes machines larger: command (your program), aws or incus. Only changes of machines need it.
trivet_provider: command

# The login of Trivet and Ansible. One that is not root's becomes root by sudo; ansible_become_password may be vaulted.
ansible_user: root
# Networks that may use SSH once the firewall is up; everybody by default.
# trivet_admin_networks: [198.51.100.0/24]

# Where the search engine's package comes from: a folder of this machine (search_repository_local_directory), or the
# vendor's repository with its key. See docs/how-to/search-packages.md.
# search_repository_key_file: /etc/trivet/opensearch.pgp
# search_repository_key_fingerprint: "as the vendor publishes it"
# The shared files want a file system of their own at /srv/glusterfs, unless you allow this:
# files_brick_on_root_filesystem: true
