---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - dns - ``dns_enabled`` removes unreachable addresses from the shop's DNS records, using gdnsd on each node, RFC 2136 or a custom command.
  - acme - ``acme_dns_provider`` accepts ``gdnsd``, which validates a wildcard certificate through the nodes' name servers.
