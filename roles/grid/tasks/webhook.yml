---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Create a secret and a deploy key for each project with an external repository
  trivet.commerce.command:
    script: |
      set -eu
      umask 077
      install -d -m 0750 -o root -g {{ __grid_account }} {{ __grid_webhook }}
      cd {{ __grid_webhook }}
      for project in {{ __grid_followed | join(' ') }}; do
        test -f "$project" || { openssl rand -hex 32 >"$project"; sync "$project"; chown {{ __grid_account }} "$project"; echo made; }
        test -f "$project.key" || {
          ssh-keygen -q -t ed25519 -N '' -C "trivet $project" -f "$project.key"
          sync "$project.key" "$project.key.pub"
          chown {{ __grid_account }} "$project.key"
          echo made
        }
      done
  register: __grid_webhook_files
  changed_when: "'made' in __grid_webhook_files.stdout"

- name: Write the webhook unit, and let it update previews
  trivet.commerce.files:
    directories:
      - {path: "{{ __grid_root }}/previews", group: "{{ __grid_account }}", mode: "0750"}
    files:
      - {src: previews-sudoers.j2, dest: /etc/sudoers.d/trivet-previews, mode: "0440", validate: visudo -cf %s}
      - {src: webhook.service.j2, dest: /etc/systemd/system/trivet-webhook.service}
    pending:
      - {reload: trivet-webhook, path: /trivet-webhook\.service$}

- name: Apply pending changes to the webhook receiver
  trivet.commerce.reload:
    services:
      - {name: trivet-webhook, script: systemctl daemon-reload && systemctl restart trivet-webhook.service}

- name: Start the webhook receiver
  trivet.commerce.unit:
    name: trivet-webhook.service
    state: started
    enabled: true
