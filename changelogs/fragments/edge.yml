---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - cache - ``cache_enabled`` gives each node a page cache that Magento purges by tags, and that outlasts the web servers.
  - cache - ``trivet cache status``, ``purge`` and ``why``.
  - cache - the most wanted pages are made again after a deploy, and ``trivet init`` turns the cache on for a Magento.
  - cache - ``cache_cdn`` lets Fastly or Cloudflare keep guests' pages, and passes purges on.
  - edge - machines of the group ``trivet_edge`` keep pages and files in other places. ``trivet lab up --edges`` makes some.
  - acme - ``acme_enabled`` has the nodes order and renew their certificate, by HTTP or DNS, and show it without a reload.
  - haproxy - ``haproxy_cdn_networks`` takes the customer's address and protocol from a CDN, which a secret header can prove.
bugfixes:
  - deploy - Magento heeds ``CONFIG__…`` variables, which it silently ignored. Check yours, since they count from the next deploy on.
