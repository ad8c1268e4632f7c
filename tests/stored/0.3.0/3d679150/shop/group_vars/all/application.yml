---
# What each key means: docs/reference/application.md
trivet_application:
  name: magento
  user: magento
  uid: 880
  gid: 880
  home: /srv/magento
  document_root: /srv/magento/pub
  socket: /run/php/magento.sock
  front_controller: index
  entry_points: [index, get, static, health_check]
  health_page: /health_check.php
  probe: magento
