---
# SPDX-License-Identifier: GPL-3.0-or-later
trivet_application:
  name: runtime
  user: runtime
  uid: 881
  gid: 881
  home: /srv/runtime
  document_root: /srv/runtime
  socket: /run/php/runtime.sock
  front_controller: index
  entry_points: [index, health]
  health_page: /health.php
  probe: pages
