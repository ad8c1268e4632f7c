---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Run stop_async under its deprecated name
  ansible.builtin.import_tasks: stop_async.yml
