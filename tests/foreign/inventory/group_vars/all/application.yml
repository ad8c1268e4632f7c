---
# SPDX-License-Identifier: GPL-3.0-or-later
# The wiki has no Ansible role: a deploy installs all of it.
# Its package requires PHP 8.2, which Debian 12 has.
base_debian_release: bookworm
trivet_application:
  name: wiki
  user: wiki
  uid: 881
  gid: 881
  home: /srv/wiki
  document_root: /srv/wiki
  socket: /run/php/wiki.sock
  front_controller: index
  entry_points: [index, health]
  health_page: /health.php
  probe: pages
