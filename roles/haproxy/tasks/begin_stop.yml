---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Take the former name of stop_async
  ansible.builtin.import_tasks: stop_async.yml
