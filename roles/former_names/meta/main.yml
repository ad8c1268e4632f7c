---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: former_names
  author: Trivet
  description: Support plays written for earlier Trivet versions
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
dependencies: []
