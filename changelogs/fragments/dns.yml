---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - dns - ``dns_enabled`` keeps dead addresses out of the shop's names, by gdnsd on each node, by RFC 2136 or by a command of yours.
  - acme - ``acme_dns_provider`` takes ``gdnsd``, which proves a wildcard by the name servers of the nodes.
