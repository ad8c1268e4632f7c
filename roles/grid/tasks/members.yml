---
# SPDX-License-Identifier: GPL-3.0-or-later
# Root on the first machine is an Incus client of the others. Certificates are exchanged over SSH to prevent a
# man-in-the-middle attack.
- name: Write the host keys of the other grid machines
  trivet.commerce.files:
    files:
      - {content: "{{ __grid_known }}", dest: "{{ __grid_members_known }}", mode: "0600"}
  vars:
    __grid_known: |
      {% for answer in __grid_host_keys.results if answer.item in __grid_members %}
      {{ hostvars[answer.item].trivet_address }} {{ answer.stdout.split()[:2] | join(' ') }}
      {% endfor %}

- name: Create an Incus client certificate
  trivet.commerce.command:
    script: |
      set -eu
      export HOME=/root
      test -f ~/.config/incus/client.crt || { incus remote generate-certificate >/dev/null; echo made >&2; }
      cat ~/.config/incus/client.crt
  register: __grid_client
  changed_when: "'made' in __grid_client.stderr"

- name: Trust the client certificate on the other machines
  trivet.commerce.command:
    script: |
      set -eu
      wanted={{ hostvars[item].trivet_address }}:{{ __grid_incus_port }}
      test "$(incus config get core.https_address)" = "$wanted" || { incus config set core.https_address "$wanted"; echo made >&2; }
      file=$(mktemp)
      trap 'rm "$file"' EXIT
      cat >"$file"
      known=$(openssl x509 -noout -fingerprint -sha256 -in "$file" | sed 's/.*=//; s/://g' | tr A-F a-f)
      incus config trust list --format json | grep -q "$known" || {
        incus config trust add-certificate "$file" --name 'trivet grid {{ inventory_hostname }}'
        echo made >&2
      }
      cat /var/lib/incus/server.crt
    stdin: "{{ __grid_client.stdout }}\n"
  delegate_to: "{{ item }}"
  loop: "{{ __grid_members }}"
  register: __grid_servers
  changed_when: "'made' in __grid_servers.stderr"

- name: Add the other machines as Incus remotes
  trivet.commerce.command:
    script: |
      set -eu
      export HOME=/root
      cd ~/.config/incus
      name={{ item.item }}
      url=https://{{ hostvars[item.item].trivet_address }}:{{ __grid_incus_port }}
      mkdir -p servercerts
      cat >member.crt
      known=$(incus remote list --format csv | awk -F, -v name="$name" '$1 == name { print $2 }')
      test "$known" = "$url" && cmp -s member.crt "servercerts/$name.crt" && { rm member.crt; exit; }
      test -z "$known" || incus remote remove "$name"
      incus remote add "$name" "$url" --accept-certificate >/dev/null
      # Trust only the certificate received over SSH, not the one that the server presented.
      mv member.crt "servercerts/$name.crt"
      incus query "$name:/1.0" >/dev/null
      echo made
    stdin: "{{ item.stdout }}\n"
  loop: "{{ __grid_servers.results }}"
  loop_control:
    label: "{{ item.item }}"
  register: __grid_remotes
  changed_when: "'made' in __grid_remotes.stdout"
