---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the nginx configuration
  trivet.commerce.files:
    directories:
      - {path: /etc/systemd/system/nginx.service.d}
      - {path: /etc/nginx/trivet}
    files:
      - {src: nginx.conf.j2, dest: /etc/nginx/nginx.conf, validate: nginx -t -q -c %s}
      - {src: service.conf.j2, dest: /etc/systemd/system/nginx.service.d/trivet.conf}
    links:
      - path: /etc/systemd/system/multi-user.target.wants/nginx.service
        target: /lib/systemd/system/nginx.service
    absent: [/etc/nginx/sites-enabled/default]
    pending: [{reload: nginx}]

# If nginx is not running, start.yml starts it.
- name: Apply pending changes to nginx
  trivet.commerce.reload:
    services:
      - {name: nginx, new_process: true, files: [/etc/nginx/nginx.conf]}
