---
# SPDX-License-Identifier: GPL-3.0-or-later
# A full heal does not reliably fill an empty brick: it crawls the brick of the node with the highest UUID, which may be the
# empty one. take_over.yml marked the brick as empty, so an index heal covers everything.
- name: Count the entries on a peer's brick
  trivet.commerce.command:
    argv: [find, "{{ files_brick }}", -path, "{{ files_brick }}/.glusterfs", -prune, -o, -printf, "."]
  delegate_to: "{{ __files_peer }}"
  changed_when: false
  register: __files_wanted

# Retries until the counts match: the self-heal daemon may not be running yet, and each heal covers only what its index held
# at the start. The contents of newly created directories need another heal.
- name: Heal until this brick has as many entries
  trivet.commerce.command:
    script: >-
      gluster --mode=script volume heal {{ files_volume | quote }} >/dev/null; sleep 2;
      find {{ files_brick | quote }} -path {{ (files_brick ~ '/.glusterfs') | quote }} -prune -o -printf .
  changed_when: true
  register: __files_held
  until: __files_held.stdout | length >= __files_wanted.stdout | length
  retries: 1200
  delay: 1
