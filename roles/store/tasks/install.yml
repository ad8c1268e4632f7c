---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Refuse a former verb
  ansible.builtin.fail:
    msg: the verb install of the role store is that of the role base now, which installs trivet_application.packages
