---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - cache - ``cache_enabled`` gives each node a page cache that Magento purges by tag. It keeps serving while the web servers are down.
  - cache - new commands ``trivet cache status``, ``purge`` and ``why``.
  - cache - the most requested pages are warmed after a deploy, and ``trivet init`` enables the cache for Magento.
  - cache - ``cache_cdn`` lets Fastly or Cloudflare cache guest pages, and forwards purges to the CDN.
  - edge - hosts in the group ``trivet_edge`` cache pages and files in other locations. ``trivet lab up --edges`` adds edges to a lab.
  - acme - with ``acme_enabled``, the nodes order and renew their certificate by HTTP or DNS challenge, and serve it without a reload.
  - haproxy - ``haproxy_cdn_networks`` trusts the client address and protocol sent by a CDN, optionally authenticated by a secret header.
bugfixes:
  - deploy - Magento now applies ``CONFIG__…`` variables, which it silently ignored. Check yours, because they take effect at the next deploy.
