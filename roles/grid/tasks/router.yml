---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the router
  ansible.builtin.apt:
    name: [haproxy, openssl]
    install_recommends: false
    lock_timeout: 120

- name: Create a self-signed wildcard certificate
  trivet.commerce.command:
    script: |
      set -eu
      install -d -m 0755 {{ __grid_router }}
      for map in hosts asleep; do test -f {{ __grid_router }}/$map.map || : >{{ __grid_router }}/$map.map; done
      {{ '' if grid_login else 'rm -f ' ~ __grid_router ~ '/login' }}
      test -f {{ __grid_router }}/certificate.pem && exit 0
      cd {{ __grid_router }}
      umask 077
      openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj '/CN={{ grid_domain }}' \
        -addext 'subjectAltName=DNS:*.{{ grid_domain }},DNS:{{ grid_domain }}' -keyout key.pem -out own.pem
      cat own.pem key.pem >certificate.new
      rm own.pem key.pem
      sync certificate.new
      mv certificate.new certificate.pem
      echo made
  register: __grid_certificate
  changed_when: "'made' in __grid_certificate.stdout"

- name: Set the password for branch environments
  trivet.commerce.command:
    script: |
      set -eu
      umask 077
      cd {{ __grid_router }}
      wanted={{ grid_login_password | quote }}
      there=$(cat login 2>/dev/null || :)
      there=${there#*:}
      test -n "$wanted" || wanted=${there:-$(openssl rand -hex 12)}
      test "$there" = "$wanted" || { printf %s "{{ __grid_login_name }}:$wanted" >login; echo changed >&2; }
      salt=$(printf %s "$wanted" | sha256sum | cut -c 1-16)
      printf %s "$wanted" | openssl passwd -5 -salt "$salt" -stdin
  register: __grid_login
  changed_when: "'changed' in __grid_login.stderr"
  no_log: true
  when: grid_login

- name: Write the router configuration and the environment units
  trivet.commerce.files:
    files:
      - {src: router.cfg.j2, dest: /etc/haproxy/haproxy.cfg, validate: haproxy -c -q -f %s}
      - {src: environments.service.j2, dest: /etc/systemd/system/trivet-environments.service}
      - {src: waker.service.j2, dest: /etc/systemd/system/trivet-waker.service}
    links:
      - path: /etc/systemd/system/multi-user.target.wants/trivet-environments.service
        target: /etc/systemd/system/trivet-environments.service
    pending:
      - {reload: haproxy, path: /haproxy\.cfg$}
      - {reload: trivet-waker, path: /trivet-waker\.service$}

- name: Apply pending changes to the router
  trivet.commerce.reload:
    services:
      - {name: haproxy, script: systemctl reload haproxy.service}
      - {name: trivet-waker, script: systemctl daemon-reload && systemctl restart trivet-waker.service}

- name: Start the router and the auto-resume service
  trivet.commerce.unit:
    name: [haproxy.service, trivet-waker.service]
    state: started
    enabled: true
