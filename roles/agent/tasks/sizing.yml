---
# SPDX-License-Identifier: GPL-3.0-or-later
# Only the next boot reads these files, so nothing is reloaded.
- name: Write what the agent needs to size the services at boot
  trivet.commerce.files:
    directories:
      - {path: /etc/systemd/system/sysinit.target.wants}
    files:
      - {src: sizing.json.j2, dest: "{{ lookup('trivet.commerce.contract', 'sizing_file') }}"}
      - {src: trivet-sizing.service.j2, dest: /etc/systemd/system/trivet-sizing.service}
    links:
      - {path: /etc/systemd/system/sysinit.target.wants/trivet-sizing.service, target: /etc/systemd/system/trivet-sizing.service}
